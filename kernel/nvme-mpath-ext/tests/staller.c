// SPDX-License-Identifier: GPL-2.0-only
/*
 * Stalls the next admin Connect command after nvmet has listed its controller and before
 * nvmet-mpath-ext has stored its route. The command goes on when this module is unloaded.
 */

#include <linux/completion.h>
#include <linux/ftrace.h>
#include <linux/kallsyms.h>
#include <linux/module.h>
#include <linux/rcupdate.h>

#include "../../compat/ftrace.h"

static unsigned char staller_symbol[] = "nvmet_mp_reconnect_install";
static unsigned long staller_site;		/* where ftrace patches that function; set once */
static DECLARE_COMPLETION(staller_released);
static DECLARE_COMPLETION(staller_finished);

/* The distance of the site from the start of the function depends on the architecture. */
static void *staller_original(void)
{
	static char symbol[KSYM_SYMBOL_LEN];
	unsigned long offset = 0;

	sprint_symbol(symbol, staller_site);
	*strchrnul(symbol, '/') = '\0';
	WARN_ON(kstrtoul(strchrnul(symbol, '+'), 0, &offset));
	return (void *)staller_site - offset;
}

static u16 staller_install(void *sq)
{
	u16 (*original)(void *sq) = staller_original();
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
	if (!cmpxchg(&staller_site, 0, ip))
		compat_ftrace_redirect(regs, staller_install);
}

static struct ftrace_ops staller_ops = {
	.func = staller_redirect,
	.flags = COMPAT_FTRACE_FL_ARGUMENTS | FTRACE_OPS_FL_IPMODIFY,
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
	if (staller_site)
		wait_for_completion(&staller_finished);
	synchronize_rcu_tasks();
}

module_init(staller_init);
module_exit(staller_exit);

MODULE_DESCRIPTION("test only: stalls a connect in nvmet-mpath-ext");
MODULE_LICENSE("GPL");
