// SPDX-License-Identifier: GPL-2.0-only
/*
 * Hooks the same function as nvmet-mpath-ext, as a livepatch would. A selftest uses this to
 * check that nvmet-mpath-ext then refuses to load.
 */

#include <linux/ftrace.h>
#include <linux/module.h>

#include "../../compat/ftrace.h"

static unsigned char taken[] = "nvmet_report_invalid_opcode";

static void notrace taker_ignore(unsigned long ip, unsigned long parent,
				 struct ftrace_ops *ops, struct ftrace_regs *regs)
{
}

static struct ftrace_ops taker = {
	.func = taker_ignore,
	.flags = COMPAT_FTRACE_FL_ARGUMENTS | FTRACE_OPS_FL_IPMODIFY,
};

static int __init taker_init(void)
{
	int r = ftrace_set_filter(&taker, taken, sizeof(taken) - 1, 1);

	return r ?: register_ftrace_function(&taker);
}

static void __exit taker_exit(void)
{
	unregister_ftrace_function(&taker);
}

module_init(taker_init);
module_exit(taker_exit);

MODULE_DESCRIPTION("test only: uses the hook of nvmet-mpath-ext");
MODULE_LICENSE("GPL");
