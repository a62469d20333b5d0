/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Test only: a module built with DNVME_BREAK=activation, key or tag lacks one protection,
 * so that the tests can show that they notice. Everywhere else these are constants.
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

/* What is queued goes to a path that was asked, without its acknowledgment. */
static inline bool mp_break_activation(void)
{
#ifdef DNVME_BREAK_activation
	return true;
#else
	return false;
#endif
}

/* A user's key stays on the other paths, though it was preempted while they got it. */
static inline bool mp_break_key(void)
{
#ifdef DNVME_BREAK_key
	return true;
#else
	return false;
#endif
}

/* A command takes an ordinary tag of the admin queue, of which others may have all. */
static inline bool mp_break_tag(void)
{
#ifdef DNVME_BREAK_tag
	return true;
#else
	return false;
#endif
}

#endif /* NVME_MPATH_EXT_BREAK_H */
