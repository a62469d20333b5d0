// SPDX-License-Identifier: GPL-2.0-only
/*
 * Stalls the next admin Connect command after nvmet has listed its controller and before
 * nvmet-mpath-ext has stored its route. The command goes on when this module is unloaded.
 */

#include <linux/completion.h>
#include <linux/ftrace.h>
#include <linux/module.h>
#include <linux/rcupdate.h>
#include <asm/ibt.h>

static unsigned char staller_symbol[] = "nvmet_mp_reconnect_install";
static unsigned long staller_original;		/* set once */
static DECLARE_COMPLETION(staller_released);
static DECLARE_COMPLETION(staller_finished);

static u16 staller_install(void *sq)
{
	u16 (*original)(void *sq) = (void *)staller_original;
	u16 status;

	pr_info("staller: a connect is stalled\n");
	wait_for_completion(&staller_released);
	status = original(sq);
	complete(&staller_finished);
	return status;
}

static void notrace staller_redirect(unsigned long ip, unsigned long parent,
				     struct ftrace_ops *ops, struct ftrace_regs *regs)
{
	if (!cmpxchg(&staller_original, 0, ip - ENDBR_INSN_SIZE))
		instruction_pointer_set(ftrace_get_regs(regs), (unsigned long)staller_install);
}

static struct ftrace_ops staller_ops = {
	.func = staller_redirect,
	.flags = FTRACE_OPS_FL_SAVE_REGS | FTRACE_OPS_FL_IPMODIFY,
};

static int __init staller_init(void)
{
	int r = ftrace_set_filter(&staller_ops, staller_symbol, sizeof(staller_symbol) - 1, 1);

	r = r ?: register_ftrace_function(&staller_ops);
	if (r)
		ftrace_free_filter(&staller_ops);
	return r;
}

static void __exit staller_exit(void)
{
	unregister_ftrace_function(&staller_ops);
	ftrace_free_filter(&staller_ops);
	complete(&staller_released);
	if (staller_original)
		wait_for_completion(&staller_finished);
	synchronize_rcu_tasks();
}

module_init(staller_init);
module_exit(staller_exit);

MODULE_DESCRIPTION("test only: stalls a connect in nvmet-mpath-ext");
MODULE_LICENSE("GPL");
