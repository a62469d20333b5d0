/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * For tests only: DNVME_BREAK=authentication builds the module without that protection, to show
 * that the tests detect its absence. In a normal build this function returns false.
 */
#ifndef NVMET_MPATH_EXT_BREAK_H
#define NVMET_MPATH_EXT_BREAK_H

#include <linux/types.h>

#ifdef DNVME_BREAK_authentication
#define DNVME_BREAK "authentication"
#endif

/* Trusts every connection from its Connect command on. */
static inline bool nvmet_mp_break_authentication(void)
{
#ifdef DNVME_BREAK_authentication
	return true;
#else
	return false;
#endif
}

#endif /* NVMET_MPATH_EXT_BREAK_H */
