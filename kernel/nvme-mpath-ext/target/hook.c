// SPDX-License-Identifier: GPL-2.0-only
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/ftrace.h>
#include <linux/kprobes.h>
#include <linux/module.h>
#include <linux/mutex.h>
#include <linux/notifier.h>
#include <linux/nvme-mpath-ext.h>
#include <linux/rcupdate.h>
#include <linux/workqueue.h>

#include "hook.h"
#include "hosts.h"
#include "identify.h"
#include "layout.h"
#include "pending.h"
#include "pin.h"
#include "reconnect.h"
#include "scope.h"

#ifndef CONFIG_DYNAMIC_FTRACE_WITH_REGS
#error "nvmet-mpath-ext needs a kernel with CONFIG_DYNAMIC_FTRACE_WITH_REGS"
#endif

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

/* nvmet_report_invalid_opcode(req) */
static void claim(struct pt_regs *regs)
{
	struct nvmet_req *req = (struct nvmet_req *)regs_get_kernel_argument(regs, 0);

	if (!is_ours(req))
		return;
	layout_set_execute(req, pending_execute);
	instruction_pointer_set(regs, (unsigned long)accept);
}

/* nvmet_execute_admin_connect(req). The subsystem is not known yet. */
static void hook_track_connect(struct pt_regs *regs)
{
	struct nvmet_req *req = (struct nvmet_req *)regs_get_kernel_argument(regs, 0);

	if (layout_transport(req) == NVMF_TRTYPE_TCP && !reconnect_is_tracked())
		instruction_pointer_set(regs, (unsigned long)reconnect_execute);
}

/* nvmet_tcp_install_queue(sq) */
static void order(struct pt_regs *regs)
{
	struct nvmet_sq *sq = (struct nvmet_sq *)regs_get_kernel_argument(regs, 0);

	if (layout_qid(sq))
		return;
	if (scope_includes(layout_ctrl(sq)))
		instruction_pointer_set(regs, (unsigned long)reconnect_install);
	else
		reconnect_untrack();
}

/* nvmet_copy_to_sgl(req, offset, data, len) */
static void hook_filter_reply(struct pt_regs *regs)
{
	struct nvmet_req *req = (struct nvmet_req *)regs_get_kernel_argument(regs, 0);
	void *data = (void *)regs_get_kernel_argument(regs, 2);
	size_t len = regs_get_kernel_argument(regs, 3);

	identify_filter_reply(req, data, len);
	hosts_filter_reply(req, data, len);
}

/* nvmet exports no way to find its subsystems. A read of attr_model reveals one, and its parent. */
static void hook_note_subsystem(struct pt_regs *regs)
{
	struct config_item *item = (struct config_item *)regs_get_kernel_argument(regs, 0);

	hosts_note_subsystem(item);
	pin_add(item);
}

/* nvmet_subsys_release(item) */
static void hook_forget_subsystem(struct pt_regs *regs)
{
	pin_remove((struct config_item *)regs_get_kernel_argument(regs, 0));
}

/**
 * struct hook - a handler that runs on entry to a function of nvmet
 * @symbol: the name of the function
 * @handler: must not sleep
 * @redirects: whether @handler may replace the function. Only one user may do that, so a
 *	livepatch of the same function is refused instead of being lost.
 * @ops: registered while the module is armed; protected by arming
 */
struct hook {
	const char *symbol;
	void (*handler)(struct pt_regs *regs);
	bool redirects;
	struct ftrace_ops ops;
};

static struct hook hooks[] = {
	{ .symbol = "nvmet_report_invalid_opcode", .handler = claim, .redirects = true },
	{ .symbol = "nvmet_tcp_install_queue", .handler = order, .redirects = true },
	{
		.symbol = "nvmet_execute_admin_connect",
		.handler = hook_track_connect,
		.redirects = true,
	},
	{ .symbol = "nvmet_copy_to_sgl", .handler = hook_filter_reply },
	{ .symbol = "nvmet_subsys_attr_model_show", .handler = hook_note_subsystem },
	{ .symbol = "nvmet_subsys_release", .handler = hook_forget_subsystem },
};

static void notrace hook_dispatch(unsigned long ip, unsigned long parent_ip,
				  struct ftrace_ops *ops, struct ftrace_regs *regs)
{
	preempt_disable_notrace();
	if (READ_ONCE(armed))
		container_of(ops, struct hook, ops)->handler(ftrace_get_regs(regs));
	preempt_enable_notrace();
}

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

/*
 * Modules cannot call kallsyms_lookup_name(), and a filter by name decodes every symbol of the
 * kernel. A kprobe that is never enabled finds the address.
 */
static int hook_set_filter(struct hook *hook)
{
	struct kprobe probe = { .symbol_name = hook->symbol, .flags = KPROBE_FLAG_DISABLED };
	int r = register_kprobe(&probe);

	if (r)
		return r;
	r = ftrace_set_filter_ip(&hook->ops, (unsigned long)probe.addr, 0, 1);
	unregister_kprobe(&probe);
	return r;
}

/*
 * Not a kprobe: kernel.ftrace_enabled=0 and debugfs's kprobes/enabled switch those off without
 * notice. The kernel refuses the former while a permanent ftrace user exists.
 */
static int hook_register(struct hook *hook)
{
	int r;

	memset(&hook->ops, 0, sizeof(hook->ops));
	hook->ops.func = hook_dispatch;
	hook->ops.flags = FTRACE_OPS_FL_SAVE_REGS | FTRACE_OPS_FL_PERMANENT |
			  (hook->redirects ? FTRACE_OPS_FL_IPMODIFY : 0);
	r = hook_set_filter(hook) ?: register_ftrace_function(&hook->ops);
	if (!r)
		return 0;
	ftrace_free_filter(&hook->ops);
	if (r == -ENOENT)
		pr_err("there is no %s: load nvmet-tcp first\n", hook->symbol);
	else
		pr_err("%s cannot be hooked (%d): is it used by a livepatch or another tracer, or is kernel.ftrace_enabled 0?\n",
		       hook->symbol, r);
	return r == -ENOENT ? -ENODEV : -EBUSY;
}

/* Unregisters the first @count hooks, and waits for their handlers. */
static void hook_unregister_first(unsigned int count)
{
	while (count--) {
		unregister_ftrace_function(&hooks[count].ops);
		ftrace_free_filter(&hooks[count].ops);
	}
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
	for (i = 0; i < ARRAY_SIZE(hooks); i++) {
		r = hook_register(&hooks[i]);
		if (r) {
			hook_unregister_first(i);
			return r;
		}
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
	lockdep_assert_held(&arming);
	if (!armed)
		return;
	WRITE_ONCE(armed, false);
	hook_unregister_first(ARRAY_SIZE(hooks));
	synchronize_rcu_tasks();
	flush_workqueue(nvmet_wq);
	pin_remove_all();
}

/* A hook ends with the module that it is in, and the next nvmet-tcp may be another one. */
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
