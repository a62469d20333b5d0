// SPDX-License-Identifier: GPL-2.0-only

#include <linux/fs.h>
#include <linux/miscdevice.h>
#include <linux/module.h>
#include <linux/poll.h>
#include <linux/uaccess.h>

#include "command.h"
#include "chardev.h"
#include "pending.h"

static int nvmet_mp_chardev_open(struct inode *inode, struct file *file)
{
	return nvmet_mp_pending_open(file) ?: stream_open(inode, file);
}

static int nvmet_mp_chardev_release(struct inode *inode, struct file *file)
{
	nvmet_mp_pending_close(file);
	return 0;
}

/* Loops because another thread may take the command for which this thread was woken. */
static int nvmet_mp_chardev_take(struct file *file, struct nvmet_mpath_ext_command *command)
{
	int r;

	while ((r = nvmet_mp_pending_take(file, command)) == -EAGAIN &&
	       !(file->f_flags & O_NONBLOCK)) {
		r = wait_event_interruptible(pending_wait, nvmet_mp_pending_poll(file) & EPOLLIN);
		if (r)
			return r;
	}
	return r;
}

static ssize_t nvmet_mp_chardev_read(struct file *file, char __user *buffer, size_t len,
				     loff_t *pos)
{
	struct nvmet_mpath_ext_command command;
	int r;

	if (len < sizeof(command))
		return -EINVAL;
	r = nvmet_mp_chardev_take(file, &command);
	if (r)
		return r;
	if (copy_to_user(buffer, &command, sizeof(command))) {
		nvmet_mp_pending_requeue(command.id);
		return -EFAULT;
	}
	return sizeof(command);
}

static ssize_t nvmet_mp_chardev_write(struct file *file, const char __user *buffer, size_t len,
				      loff_t *pos)
{
	struct nvmet_mpath_ext_answer answer;
	int r;

	if (len != sizeof(answer))
		return -EINVAL;
	if (copy_from_user(&answer, buffer, sizeof(answer)))
		return -EFAULT;
	if (answer.head.version != NVMET_MPATH_EXT_VERSION || answer.head.size != sizeof(answer))
		return -EINVAL;
	r = nvmet_mp_command_check_answer(&answer);
	if (!r)
		r = nvmet_mp_pending_answer(file, &answer);
	return r ?: len;
}

static __poll_t nvmet_mp_chardev_poll(struct file *file, poll_table *table)
{
	poll_wait(file, &pending_wait, table);
	return nvmet_mp_pending_poll(file);
}

static const struct file_operations device_fops = {
	.owner = THIS_MODULE,
	.open = nvmet_mp_chardev_open,
	.release = nvmet_mp_chardev_release,
	.read = nvmet_mp_chardev_read,
	.write = nvmet_mp_chardev_write,
	.poll = nvmet_mp_chardev_poll,
};

static struct miscdevice device = {
	.minor = MISC_DYNAMIC_MINOR,
	.name = NVMET_MPATH_EXT_DEVICE,
	.fops = &device_fops,
	.mode = 0600,
};

int nvmet_mp_chardev_register(void)
{
	return misc_register(&device);
}

void nvmet_mp_chardev_unregister(void)
{
	misc_deregister(&device);
}
