// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/errno.h>
#include <linux/fs.h>
#include <linux/kernel.h>
#include <linux/moduleparam.h>
#include <linux/sizes.h>
#include <linux/vmalloc.h>

#include "layout.h"
#include "types.h"

#define MAX_BTF_BYTES SZ_64M

static char *btf[] = { "/sys/kernel/btf/vmlinux", "/sys/kernel/btf/nvmet_tcp" };
/* If nvmet-tcp is built in, its types are part of the kernel's BTF. */
static unsigned int btf_count = IS_BUILTIN(CONFIG_NVME_TARGET_TCP) ? 1 : 2;
module_param_array(btf, charp, &btf_count, 0444);
MODULE_PARM_DESC(btf, "BTF of nvmet-tcp: one file, or a base file and a split file (default: from /sys/kernel/btf)");

static const struct field {
	const char *structure;
	const char *member;
	int offset;
} fields[] = {
	{ "nvmet_req", "cmd", NVMET_REQ_CMD },
	{ "nvmet_req", "cqe", NVMET_REQ_CQE },
	{ "nvmet_req", "sq", NVMET_REQ_SQ },
	{ "nvmet_req", "execute", NVMET_REQ_EXECUTE },
	{ "nvmet_req", "ops", NVMET_REQ_OPS },
	{ "nvmet_fabrics_ops", "type", NVMET_OPS_TYPE },
	{ "nvmet_fabrics_ops", "install_queue", NVMET_OPS_INSTALL_QUEUE },
	{ "nvmet_sq", "ctrl", NVMET_SQ_CTRL },
	{ "nvmet_sq", "qid", NVMET_SQ_QID },
	{ "nvmet_ctrl", "subsys", NVMET_CTRL_SUBSYS },
	{ "nvmet_ctrl", "cntlid", NVMET_CTRL_CNTLID },
	{ "nvmet_ctrl", "hostnqn", NVMET_CTRL_HOSTNQN },
	{ "nvmet_ctrl", "ops", NVMET_CTRL_OPS },
	{ "nvmet_ctrl", "subsys_entry", NVMET_CTRL_SUBSYS_ENTRY },
	{ "nvmet_subsys", "lock", NVMET_SUBSYS_LOCK },
	{ "nvmet_subsys", "ctrls", NVMET_SUBSYS_CTRLS },
	{ "nvmet_subsys", "subsysnqn", NVMET_SUBSYS_SUBSYSNQN },
	{ "nvmet_tcp_queue", "sock", NVMET_TCP_QUEUE_SOCK },
	{ "nvmet_tcp_queue", "nvme_sq", NVMET_TCP_QUEUE_SQ },
};

static ssize_t nvmet_mp_layout_read_all(struct file *file, void **data)
{
	loff_t size = i_size_read(file_inode(file)), at = 0;
	ssize_t got;

	if (!S_ISREG(file_inode(file)->i_mode) || !size || size > MAX_BTF_BYTES)
		return -EINVAL;
	*data = vmalloc(size);
	if (!*data)
		return -ENOMEM;
	do {
		got = kernel_read(file, *data + at, size - at, &at);
	} while (got > 0 && at < size);
	return got < 0 ? got : at;
}

/*
 * kernel_read_file() needs a purpose ID. None fits, and the IPE security module warns about
 * unknown ones.
 */
static ssize_t nvmet_mp_layout_read_file(const char *path, void **data)
{
	struct file *file = filp_open(path, O_RDONLY | O_NONBLOCK, 0);
	ssize_t size;

	if (IS_ERR(file))
		return PTR_ERR(file);
	size = nvmet_mp_layout_read_all(file, data);
	filp_close(file, NULL);
	return size;
}

/* *@data must be NULL on entry. The caller must vfree() it, even after an error. */
static int nvmet_mp_layout_read_types(const char *path, void **data, struct types *types,
				      const struct types *base)
{
	ssize_t size = nvmet_mp_layout_read_file(path, data);

	if (size < 0) {
		pr_err("cannot read %s (%pe) to check the layout of nvmet: load nvmet-tcp first; without CONFIG_DEBUG_INFO_BTF_MODULES, set the parameter btf\n",
		       path, ERR_PTR(size));
		return -EINVAL;
	}
	if (nvmet_mp_btf_parse(types, *data, size, base)) {
		pr_err("%s is not valid BTF, or uses an unsupported format\n", path);
		return -EINVAL;
	}
	return 0;
}

static int nvmet_mp_layout_check_field(const struct types *types, const struct field *field)
{
	int offset = nvmet_mp_btf_offset(types, field->structure, field->member);

	if (offset == field->offset)
		return 0;
	if (offset < 0)
		pr_err("the running kernel has no %s.%s: this module does not support this kernel\n",
		       field->structure, field->member);
	else
		pr_err("%s.%s is at byte %d in the running kernel, but %d is expected: this module does not support this kernel\n",
		       field->structure, field->member, offset, field->offset);
	return -EINVAL;
}

int layout_subsys_group;
int layout_subsys_model;

static int nvmet_mp_layout_find_in_subsys(const struct types *types, const char *member,
					  int *result)
{
	int offset = nvmet_mp_btf_offset(types, "nvmet_subsys", member);

	if (offset < 0) {
		pr_err("the running kernel has no nvmet_subsys.%s: this module does not support this kernel\n",
		       member);
		return -EINVAL;
	}
	*result = offset;
	return 0;
}

int nvmet_mp_layout_check(void)
{
	struct types types[ARRAY_SIZE(btf)];
	void *data[ARRAY_SIZE(btf)] = { };
	unsigned int i;
	int r = 0;

	for (i = 0; i < btf_count && !r; i++)
		r = nvmet_mp_layout_read_types(btf[i], &data[i], &types[i],
					       i ? &types[i - 1] : NULL);
	for (i = 0; i < ARRAY_SIZE(fields) && !r; i++)
		r = nvmet_mp_layout_check_field(&types[btf_count - 1], &fields[i]);
	if (!r)
		r = nvmet_mp_layout_find_in_subsys(&types[btf_count - 1], "group",
						   &layout_subsys_group);
	if (!r)
		r = nvmet_mp_layout_find_in_subsys(&types[btf_count - 1], "model_number",
						   &layout_subsys_model);
	for (i = 0; i < btf_count; i++)
		vfree(data[i]);
	return r;
}
