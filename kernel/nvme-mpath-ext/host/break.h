/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * For tests only: DNVME_BREAK=activation, key or tag builds the module without one protection,
 * to show that the tests detect its absence. In a normal build these functions return false.
 */
#ifndef NVME_MPATH_EXT_BREAK_H
#define NVME_MPATH_EXT_BREAK_H

#include <linux/types.h>

#if defined(DNVME_BREAK_activation)
#define DNVME_BREAK "activation"
#elif defined(DNVME_BREAK_key)
#define DNVME_BREAK "key"
#elif defined(DNVME_BREAK_tag)
#define DNVME_BREAK "tag"
#endif

/* Sends queued I/O to a path before its activation is acknowledged. */
static inline bool mp_break_activation(void)
{
#ifdef DNVME_BREAK_activation
	return true;
#else
	return false;
#endif
}

/* Keeps a user's key on the other paths even if it was preempted during propagation. */
static inline bool mp_break_key(void)
{
#ifdef DNVME_BREAK_key
	return true;
#else
	return false;
#endif
}

/* Uses an ordinary admin tag for commands, so that other users can exhaust the tags. */
static inline bool mp_break_tag(void)
{
#ifdef DNVME_BREAK_tag
	return true;
#else
	return false;
#endif
}

#endif /* NVME_MPATH_EXT_BREAK_H */
