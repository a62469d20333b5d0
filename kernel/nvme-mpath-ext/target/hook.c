// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/kprobes.h>
#include <linux/module.h>
#include <linux/mutex.h>
#include <linux/notifier.h>
#include <linux/nvme-mpath-ext.h>
#include <linux/rcupdate.h>
#include <linux/workqueue.h>

#include "hook.h"
#include "hosts.h"
#include "layout.h"
#include "pending.h"
#include "reconnect.h"
#include "scope.h"

#define FIRST_VENDOR_OPCODE 0xc0

static int set_opcode(const char *text, const struct kernel_param *param)
{
	unsigned int value;
	int r = kstrtouint(text, 0, &value);

	if (!r && (value < FIRST_VENDOR_OPCODE || value > U8_MAX))
		r = -EINVAL;
	if (r) {
		pr_err("opcode must be a vendor specific one, 0xc0 to 0xff, not '%s'\n", text);
		return r;
	}
	*(unsigned int *)param->arg = value;
	return 0;
}

static const struct kernel_param_ops opcode_ops = {
	.set = set_opcode,
	.get = param_get_uint,
};

static unsigned int opcode = NVME_MPATH_EXT_OPCODE;
module_param_cb(opcode, &opcode_ops, &opcode, 0444);
MODULE_PARM_DESC(opcode, "admin opcode of Set Namespace Active, 0xc0 to 0xff (0xfe)");

static DEFINE_MUTEX(arming);
static bool armed;			/* written under arming */

/* What nvmet gets to hear of a claimed command. */
static u16 notrace accept(struct nvmet_req *req)
{
	return 0;
}

/*
 * Only a command without data: the transports execute it right after nvmet has
 * taken it, which disarm() relies on. nvmet asks for I/O commands here too.
 * Not over nvme-loop: its host side gives up a request, and its memory, while the
 * target still has it.
 */
static bool is_ours(const struct nvmet_req *req)
{
	const struct nvme_common_command *cmd = &layout_cmd(req)->common;

	return cmd->opcode == opcode && !cmd->dptr.sgl.length && !layout_qid(layout_sq(req)) &&
	       scope_includes(layout_ctrl(layout_sq(req))) &&
	       layout_transport(req) != NVMF_TRTYPE_LOOP;
}

static int claim(struct kprobe *probe, struct pt_regs *regs)
{
	struct nvmet_req *req = (struct nvmet_req *)regs_get_kernel_argument(regs, 0);

	if (!READ_ONCE(armed) || !is_ours(req))
		return 0;
	layout_set_execute(req, pending_execute);
	instruction_pointer_set(regs, (unsigned long)accept);
	return 1;
}

NOKPROBE_SYMBOL(claim);

/*
 * Nothing to do; but with it the probe says that it changes where the function
 * returns to, and another user of that right is refused instead of being lost.
 */
static void after(struct kprobe *probe, struct pt_regs *regs, unsigned long flags)
{
}

NOKPROBE_SYMBOL(after);

static int order(struct kprobe *probe, struct pt_regs *regs)
{
	struct nvmet_sq *sq = (struct nvmet_sq *)regs_get_kernel_argument(regs, 0);

	if (!READ_ONCE(armed) || layout_qid(sq) || !scope_includes(layout_ctrl(sq)))
		return 0;
	instruction_pointer_set(regs, (unsigned long)reconnect_install);
	return 1;
}

NOKPROBE_SYMBOL(order);

/* nvmet_copy_to_sgl(req, offset, data, len) */
static int hook_filter_reply(struct kprobe *probe, struct pt_regs *regs)
{
	hosts_filter_reply((struct nvmet_req *)regs_get_kernel_argument(regs, 0),
			   (void *)regs_get_kernel_argument(regs, 2),
			   regs_get_kernel_argument(regs, 3));
	return 0;
}

NOKPROBE_SYMBOL(hook_filter_reply);

/* nvmet exports no way to find its subsystems. A read of attr_model reveals their parent. */
static int hook_note_subsystem(struct kprobe *probe, struct pt_regs *regs)
{
	hosts_note_subsystem((struct config_item *)regs_get_kernel_argument(regs, 0));
	return 0;
}

NOKPROBE_SYMBOL(hook_note_subsystem);

static struct kprobe probes[] = {
	{
		.symbol_name = "nvmet_report_invalid_opcode",
		.pre_handler = claim,
		.post_handler = after,
	},
	{
		.symbol_name = "nvmet_tcp_install_queue",
		.pre_handler = order,
		.post_handler = after,
	},
	{
		.symbol_name = "nvmet_copy_to_sgl",
		.pre_handler = hook_filter_reply,
	},
	{
		.symbol_name = "nvmet_subsys_attr_model_show",
		.pre_handler = hook_note_subsystem,
	},
};

static int get_armed(char *buffer, const struct kernel_param *param)
{
	return sysfs_emit(buffer, "%c\n", READ_ONCE(armed) ? 'Y' : 'N');
}

/* Whatever the mode of its file, modprobe can name a parameter. */
static int set_armed(const char *text, const struct kernel_param *param)
{
	pr_err("armed can only be read\n");
	return -EINVAL;
}

static const struct kernel_param_ops armed_ops = {
	.set = set_armed,
	.get = get_armed,
};

module_param_cb(armed, &armed_ops, NULL, 0444);
MODULE_PARM_DESC(armed, "whether nvmet takes the command, and hosts that connect anew wait for their old connections");

static int hook(struct kprobe *probe)
{
	int r;

	/* The kernel's own fields must be those of a probe that was never used. */
	probe->addr = NULL;
	probe->flags = 0;
	r = register_kprobe(probe);
	if (!r)
		return 0;
	if (r == -ENOENT)
		pr_err("there is no %s: load nvmet-tcp first\n", probe->symbol_name);
	else
		pr_err("%s cannot be hooked (%d): is it used by a livepatch or another tracer?\n",
		       probe->symbol_name, r);
	return r == -ENOENT ? -ENODEV : -EBUSY;
}

static int arm(void)
{
	unsigned int i;
	int r;

	lockdep_assert_held(&arming);
	if (armed)
		return 0;
	r = layout_check();
	if (r)
		return r;
	for (i = 0; i < ARRAY_SIZE(probes) && !r; i++)
		r = hook(&probes[i]);
	if (r) {
		while (--i)
			unregister_kprobe(&probes[i - 1]);
		return r;
	}
	WRITE_ONCE(armed, true);
	pr_info("armed: admin opcode %#x is Set Namespace Active\n", opcode);
	return 0;
}

/*
 * 1. Nothing is claimed any more;
 * 2. no handler runs;
 * 3. nobody stands between accept() and the call of pending_execute(), but for
 * 4. a transport that leaves that call to nvmet's workqueue.
 */
static void disarm(void)
{
	unsigned int i;

	lockdep_assert_held(&arming);
	if (!armed)
		return;
	WRITE_ONCE(armed, false);
	for (i = 0; i < ARRAY_SIZE(probes); i++)
		unregister_kprobe(&probes[i]);
	synchronize_rcu_tasks();
	flush_workqueue(nvmet_wq);
}

/* A probe ends with the module that it is in, and the next nvmet-tcp may be another one. */
static int follow_transport(struct notifier_block *block, unsigned long state, void *data)
{
	const struct module *module = data;

	if (strcmp(module->name, "nvmet_tcp"))
		return NOTIFY_DONE;
	mutex_lock(&arming);
	if (state == MODULE_STATE_GOING)
		disarm();
	else if (state == MODULE_STATE_COMING && arm())
		pr_err("not armed: this nvmet-tcp runs without Set Namespace Active\n");
	mutex_unlock(&arming);
	return NOTIFY_OK;
}

static struct notifier_block transport_follower = {
	.notifier_call = follow_transport,
	/* After the kernel has published the types of a module that comes. */
	.priority = -1,
};

int hook_init(void)
{
	int r = register_module_notifier(&transport_follower);

	if (r)
		return r;
	mutex_lock(&arming);
	r = arm();
	mutex_unlock(&arming);
	return r;
}

void hook_exit(void)
{
	unregister_module_notifier(&transport_follower);
	mutex_lock(&arming);
	disarm();
	mutex_unlock(&arming);
}
