/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Use of the CPU cycle counter to measure short intervals.
 */
#ifndef DNVME_CYCLES_H
#define DNVME_CYCLES_H

#include <linux/math64.h>
#include <linux/time64.h>
#include <linux/timex.h>
#include <linux/types.h>

#ifdef CONFIG_X86_TSC

/*
 * Return true if the kernel currently considers the counter synchronized across
 * CPUs, constant in rate, and running while a CPU is idle.
 */
static inline bool dnvme_cycles_are_stable(void)
{
	return boot_cpu_has(X86_FEATURE_CONSTANT_TSC) && !check_tsc_unstable();
}

static inline u64 dnvme_ns_to_cycles(s64 ns)
{
	return mul_u64_u32_div(ns, tsc_khz, USEC_PER_SEC);
}

#else

static inline bool dnvme_cycles_are_stable(void)
{
	return false;
}

static inline u64 dnvme_ns_to_cycles(s64 ns)
{
	return 0;
}

#endif

#endif /* DNVME_CYCLES_H */
