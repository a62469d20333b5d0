/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Test only. A module built with DNVME_BREAK=<x> lacks one protection, so that
 * negative tests can show that they detect its absence. In a normal build these
 * functions are constant false.
 */
#ifndef DNVME_BREAK_H
#define DNVME_BREAK_H

#include <linux/types.h>

#if defined(DNVME_BREAK_admission)
#define DNVME_BREAK "admission"
#elif defined(DNVME_BREAK_drain)
#define DNVME_BREAK "drain"
#elif defined(DNVME_BREAK_order)
#define DNVME_BREAK "order"
#elif defined(DNVME_BREAK_lease)
#define DNVME_BREAK "lease"
#elif defined(DNVME_BREAK_unmap)
#define DNVME_BREAK "unmap"
#elif defined(DNVME_BREAK_exclusion)
#define DNVME_BREAK "exclusion"
#elif defined(DNVME_BREAK_checksum)
#define DNVME_BREAK "checksum"
#elif defined(DNVME_BREAK_mark)
#define DNVME_BREAK "mark"
#elif defined(DNVME_BREAK_state)
#define DNVME_BREAK "state"
#elif defined(DNVME_BREAK_sequence)
#define DNVME_BREAK "sequence"
#elif defined(DNVME_BREAK_reuse)
#define DNVME_BREAK "reuse"
#elif defined(DNVME_BREAK_duplicate)
#define DNVME_BREAK "duplicate"
#elif defined(DNVME_BREAK_stable)
#define DNVME_BREAK "stable"
#endif

/* A closed gate still admits bios. */
static inline bool dnvme_break_admission(void)
{
#ifdef DNVME_BREAK_admission
	return true;
#else
	return false;
#endif
}

/* A receipt reports "drained" without checking. */
static inline bool dnvme_break_drain(void)
{
#ifdef DNVME_BREAK_drain
	return true;
#else
	return false;
#endif
}

/* Held bios are released newest first. */
static inline bool dnvme_break_order(void)
{
#ifdef DNVME_BREAK_order
	return true;
#else
	return false;
#endif
}

/* A lease never expires. */
static inline bool dnvme_break_lease(void)
{
#ifdef DNVME_BREAK_lease
	return true;
#else
	return false;
#endif
}

/* A block still counts as committed after it was unmapped. */
static inline bool dnvme_break_unmap(void)
{
#ifdef DNVME_BREAK_unmap
	return true;
#else
	return false;
#endif
}

/* Preallocation, dnvme-copy and the moves of a member do not keep other I/O from their blocks. */
static inline bool dnvme_break_exclusion(void)
{
#ifdef DNVME_BREAK_exclusion
	return true;
#else
	return false;
#endif
}

/* A member accepts data that does not match its checksum. */
static inline bool dnvme_break_checksum(void)
{
#ifdef DNVME_BREAK_checksum
	return true;
#else
	return false;
#endif
}

/* A member does not store its dirty marks. */
static inline bool dnvme_break_mark(void)
{
#ifdef DNVME_BREAK_mark
	return true;
#else
	return false;
#endif
}

/* The first write to a block completes before its new state is saved. */
static inline bool dnvme_break_state(void)
{
#ifdef DNVME_BREAK_state
	return true;
#else
	return false;
#endif
}

/* A member accepts a table that is older than its last write. */
static inline bool dnvme_break_sequence(void)
{
#ifdef DNVME_BREAK_sequence
	return true;
#else
	return false;
#endif
}

/* A sparse member reuses a place without resetting the states of its blocks. */
static inline bool dnvme_break_reuse(void)
{
#ifdef DNVME_BREAK_reuse
	return true;
#else
	return false;
#endif
}

/* After a crash during a move, a sparse member uses the old place. */
static inline bool dnvme_break_duplicate(void)
{
#ifdef DNVME_BREAK_duplicate
	return true;
#else
	return false;
#endif
}

/* A gate with stable_writes sends the pages of the writer. */
static inline bool dnvme_break_stable(void)
{
#ifdef DNVME_BREAK_stable
	return true;
#else
	return false;
#endif
}

#endif /* DNVME_BREAK_H */
