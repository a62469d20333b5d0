/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Data structures shared by all files of the module.
 */
#ifndef DNVME_H
#define DNVME_H

#define DM_MSG_PREFIX "dnvme"

#include <linux/bio.h>
#include <linux/blkdev.h>
#include <linux/device-mapper.h>
#include <linux/dm-dnvme.h>
#include <linux/jiffies.h>
#include <linux/mempool.h>
#include <linux/percpu.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "map.h"
#include "state.h"
#include "table.h"

struct dnvme;
struct dnvme_probe;
struct pid;

/* Kinds of I/O that are counted separately for each leg. */
enum dnvme_io_kind {
	DNVME_READS,
	DNVME_WRITES,
	DNVME_DISCARDS,		/* including write-zeroes and secure erase */
	DNVME_FLUSHES,		/* flushes without data */
	DNVME_PROBES,		/* lease probes and preallocation batches */
	DNVME_NR_IO_KINDS
};

struct dnvme_traffic {
	unsigned long entered;
	unsigned long refused;	/* entered, but not admitted */
	unsigned long bytes;	/* of the admitted bios */
};

/*
 * Per-CPU counters, updated with this_cpu operations and read without a lock. A
 * bio may exit on a different CPU than the one on which it entered.
 */
struct dnvme_leg_cpu {
	struct dnvme_traffic traffic[DNVME_NR_IO_KINDS];
	unsigned long exited;
};

/* See thin.h. Unused unless the table has thin_block. */
struct dnvme_thin {
	unsigned int nr_blocks;		/* constant */
	unsigned long *committed;	/* bitmap; written under @lock, read without it */

	/* In another cache line, because every rewrite reads the two above. */
	spinlock_t lock ____cacheline_aligned_in_smp;	/* protects all below */
	unsigned long *mapped;		/* bitmap, with preallocate: committed before a pause */
	unsigned int generation;	/* number of pauses; also written under dnvme->lock */
	struct list_head writes;	/* of struct dnvme_thin_op; without rewrites */
	struct list_head unmaps;	/* of struct dnvme_thin_op */
	unsigned int locked_first;	/* the locked blocks; both 0: none */
	unsigned int locked_end;
	struct bio_list waiting;	/* for the locked blocks; not admitted yet */
	struct bio_list repeats;	/* in flight, waiting for @repeat_work */
	struct work_struct repeat_work;
};

/* A write or an unmap on a thin leg. */
struct dnvme_thin_op {
	struct dnvme_leg *leg;		/* NULL: not tracked */
	unsigned int first;		/* in blocks */
	unsigned int end;		/* exclusive */
	bool needs_flush;		/* see dnvme_thin_flush() */
	bool is_flushing;		/* the bio is that flush at present */
	bool is_rewrite;		/* the next two are unused then */
	enum {
		DNVME_THIN_WRITE,
		DNVME_THIN_RACED_WRITE,	/* has overlapped an unmap or a pause */
		DNVME_THIN_UNMAP,
	} kind;				/* this and the next: thin.lock */
	struct list_head link;
};

enum dnvme_prealloc_state {
	DNVME_PREALLOC_IDLE,
	DNVME_PREALLOC_RUNNING,
	DNVME_PREALLOC_ENDED,		/* the pass has reached the end of the leg */
	DNVME_PREALLOC_COMMITTING,	/* all is mapped, but may be uncommitted */
	DNVME_PREALLOC_COMPLETE,
};

/* See prealloc.h. */
struct dnvme_prealloc_pos {
	enum dnvme_prealloc_state state;
	unsigned int block;		/* start of the next batch */
	unsigned int generation;	/* thin.generation when the state was set */
};

/*
 * A target with zero legs has one placeholder leg without a device. That leg is
 * always closed and queues the held bios of the target.
 */
struct dnvme_leg {
	/*
	 * No new bio is admitted. Written under dnvme->lock and read without it
	 * by every I/O; see admission.h.
	 */
	bool closed;
	/* Cycles for which a clock sample is valid; locking as for @closed. */
	u64 window;
	/* The next four are accessed without a lock; see lease.h. */
	u64 sample_cycles;	/* cycle counter at the last clock sample */
	s64 sample_ns;		/* its time; later bios came within one period */
	s64 renewed_ns;		/* submission of the last success; may be too old */
	s64 renew_after_ns;	/* only a bio submitted later renews the lease */
	/* Constant after construction. */
	struct dnvme_leg_cpu __percpu *cpu;
	struct dnvme *dnvme;
	struct dm_dev *dev;
	sector_t offset;

	/* Written under dnvme->lock, except for @errors. */
	enum dnvme_leg_state state;
	struct bio_list held_bios;	/* in order of arrival */
	struct bio_list unconfirmed;	/* reads that have their data; see lease.h */
	struct bio_list parked;		/* see park.h */
	unsigned int held;
	unsigned long held_total;
	unsigned long expiries;
	atomic_t errors;

	struct bio_list zero_writes;	/* admitted, waiting for unmap_work; dnvme->lock */
	struct work_struct unmap_work;

	struct dnvme_prealloc_pos prealloc;	/* dnvme->lock */
	struct delayed_work prealloc_work;
	struct dnvme_thin thin;
};

/* How a suspend affects a bio that would otherwise be held. */
enum dnvme_suspending {
	DNVME_KEEP,		/* not suspending: hold it */
	DNVME_PUSH_BACK,	/* noflush suspend: requeue it to dm core */
	DNVME_FAIL,		/* flushing suspend or removal: fail it */
};

/* See lease.h. Constant after construction, except for @on, @wanted and @work. */
struct dnvme_lease {
	s64 ns;			/* duration; 0: no lease */
	s64 period_ns;		/* validity of a clock sample; 0: no sampling */
	u64 window;		/* leg->window of an open leg */
	bool by_traffic;	/* no probe list: any successful bio renews */
	bool confirms;		/* confirm_reads is set */
	bool on;		/* between resume and suspend; dnvme->lock */
	bool wanted;		/* a read needs the next round; written under dnvme->lock */
	unsigned int nr_probes;
	struct dnvme_probe *probe;
	struct delayed_work work;
};

/* See pause.h. Protected by dnvme->lock, except for @work. */
struct dnvme_pause {
	struct pid *owner;	/* NULL: no pause; otherwise the state is held */
	bool limited;		/* @deadline is valid */
	unsigned long deadline;	/* in jiffies */
	struct delayed_work work;
};

/* Result of the last fence. */
enum dnvme_receipt_state {
	DNVME_NO_RECEIPT,	/* not fenced */
	DNVME_DRAINED,
	DNVME_UNDRAINED,
};

/* The reply to a fence or a drain. */
struct dnvme_receipt {
	u64 epoch;
	bool drained;
	unsigned int in_flight;	/* when the gate closed */
	unsigned int held;
	u64 usecs;		/* duration of the fence or drain */
	u64 idle_ms;		/* time since the last admission; 0: unknown */
};

struct dnvme {
	/* Constant after construction. */
	struct dm_target *ti;
	struct dnvme_geometry geo;
	sector_t shift;		/* if @is_linear: leg sector minus target sector */
	bool is_linear;		/* it has exactly one leg */
	bool slow_end;		/* a successful bio needs dnvme_end_io_slow() */
	u8 thin_shift;		/* log2 of thin_block; 0: not set */
	blk_opf_t slow_flags;	/* a bio with any of these takes the slow path */
	blk_opf_t write_flags;	/* added to every write */
	bool can_retry;		/* a bio that fails may be held */
	bool records;		/* record the state of each bio at its submission */
	mempool_t *copies;	/* pages, with stable_writes; otherwise NULL */
	unsigned long write_ttl;	/* in jiffies; 0: no limit */
	struct dnvme_spec spec;	/* only dnvme_hold_on_error() changes it later */

	spinlock_t lock;	/* protects the fields up to the ruler */
	enum dnvme_state state;
	enum dnvme_suspending suspending;
	bool hold_on_error;
	bool fails_all;		/* fail bios instead of holding; never while live */
	u64 epoch;
	enum dnvme_receipt_state receipt;
	unsigned int opens;	/* number of transitions from fenced to live */
	/* ---------------------------------------------------------------- */

	struct work_struct release_work;
	wait_queue_head_t drain_wait;

	struct delayed_work event_work;
	unsigned long last_event;	/* in jiffies; written only by event_work */

	struct dnvme_lease lease;
	struct dnvme_pause pause;

	unsigned int nr_all_legs;	/* including the placeholder leg; constant */
	struct dnvme_leg leg[];
};

/* Per-bio data. It belongs to the context that currently owns the bio. */
struct dnvme_io {
	struct dnvme_leg *leg;		/* NULL: not in flight */
	s64 sent_ns;			/* with a lease: at or before the submission */
	unsigned long arrived;		/* in jiffies; set if records, or if held */
	bool has_data;			/* while held: a read that waits for confirmation */
	struct dnvme_thin_op thin;	/* set only with thin_block, and not for reads */
	struct bio_vec copy;		/* see stable.h; set if the bio refers to it */
	bool retryable;			/* this and below: set by dnvme_record_bio() */
	bool is_last_try;		/* see park.h */
	unsigned short flags;
	blk_opf_t opf;
	struct bvec_iter iter;
};

extern struct workqueue_struct *dnvme_wq;
extern struct target_type dnvme_target;

static inline struct dnvme_io *dnvme_bio_io(struct bio *bio)
{
	return dm_per_bio_data(bio, sizeof(struct dnvme_io));
}

/* Prepare @bio for submission from a work item, which may block and does not poll. */
static inline struct bio *dnvme_defer_bio(struct bio *bio)
{
	bio_clear_polled(bio);
	bio->bi_opf &= ~REQ_NOWAIT;
	return bio;
}

/* A bio that has completed once has lost its cgroup association. */
static inline void dnvme_submit_deferred(struct bio *bio)
{
	bio_associate_blkg(bio);
	submit_bio_noacct(bio);
}

static inline const struct dnvme_leg *dnvme_legs_end(const struct dnvme *d)
{
	return d->leg + d->nr_all_legs;
}

static inline unsigned int dnvme_leg_number(const struct dnvme_leg *leg)
{
	return leg - leg->dnvme->leg;
}

static inline dev_t dnvme_dev(const struct dnvme *d)
{
	return disk_devt(dm_disk(dm_table_get_md(d->ti->table)));
}

static inline const char *dnvme_name(const struct dnvme *d)
{
	return dm_device_name(dm_table_get_md(d->ti->table));
}

int dnvme_message(struct dm_target *ti, unsigned int argc, char **argv,
		  char *result, unsigned int maxlen);
void dnvme_status(struct dm_target *ti, status_type_t type, unsigned int status_flags,
		  char *result, unsigned int maxlen);

#endif /* DNVME_H */
