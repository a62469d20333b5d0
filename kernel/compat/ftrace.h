/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Reading the arguments of a traced function, and replacing the function. arm64 cannot save all
 * registers since 6.2, which introduced the accessors that work without them.
 */
#ifndef DNVME_COMPAT_FTRACE_H
#define DNVME_COMPAT_FTRACE_H

#include <linux/ftrace.h>
#include <linux/ptrace.h>

#include <compat-features.h>

#if COMPAT_HAVE_FTRACE_ARGUMENTS

/* The flag of an ftrace_ops whose function uses the accessors below. */
#define COMPAT_FTRACE_FL_ARGUMENTS 0

static inline unsigned long compat_ftrace_argument(struct ftrace_regs *regs, unsigned int n)
{
	return ftrace_regs_get_argument(regs, n);
}

/* Runs @function instead of the traced one. Needs FTRACE_OPS_FL_IPMODIFY. */
static inline void compat_ftrace_redirect(struct ftrace_regs *regs, const void *function)
{
	ftrace_regs_set_instruction_pointer(regs, (unsigned long)function);
}

#elif defined(CONFIG_DYNAMIC_FTRACE_WITH_REGS)

#define COMPAT_FTRACE_FL_ARGUMENTS FTRACE_OPS_FL_SAVE_REGS

static inline unsigned long compat_ftrace_argument(struct ftrace_regs *regs, unsigned int n)
{
	return regs_get_kernel_argument(ftrace_get_regs(regs), n);
}

static inline void compat_ftrace_redirect(struct ftrace_regs *regs, const void *function)
{
	instruction_pointer_set(ftrace_get_regs(regs), (unsigned long)function);
}

#else
#error "nvmet-mpath-ext needs a kernel with CONFIG_FUNCTION_TRACER and CONFIG_DYNAMIC_FTRACE"
#endif

#endif /* DNVME_COMPAT_FTRACE_H */
