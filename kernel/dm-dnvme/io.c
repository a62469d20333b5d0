// SPDX-License-Identifier: GPL-2.0-only

#include <linux/blk-crypto.h>
#include <linux/blk-integrity.h>
#include <linux/blkdev.h>

#include "admission.h"
#include "hold.h"
#include "io.h"
#include "lease.h"
#include "marker.h"
#include "park.h"
#include "stable.h"
#include "stats.h"
#include "thin.h"
#include "unmap.h"

static void dnvme_remap_bio(struct bio *bio, struct dnvme_leg *leg, sector_t sector)
{
	bio->bi_iter.bi_sector = leg->offset + sector;
	bio_set_dev(bio, leg->dev->bdev);
}

/*
 * Remap a range operation that dm core sends to every leg. Returns false if no
 * part of the range is on @leg.
 */
static bool dnvme_remap_range(struct dnvme *d, struct bio *bio, struct dnvme_leg *leg)
{
	sector_t start = dm_target_offset(d->ti, bio->bi_iter.bi_sector);
	struct dnvme_extent extent;

	extent = dnvme_map_range(&d->geo, leg - d->leg, start, bio_sectors(bio));
	if (!extent.len)
		return false;
	dnvme_remap_bio(bio, leg, extent.start);
	bio->bi_iter.bi_size = to_bytes(extent.len);
	return true;
}

static bool dnvme_is_range_op(const struct bio *bio)
{
	return bio_op(bio) == REQ_OP_DISCARD || bio_op(bio) == REQ_OP_SECURE_ERASE ||
	       bio_op(bio) == REQ_OP_WRITE_ZEROES;
}

/* Not inlined, to keep the single-leg fast path free of a stack frame. */
static noinline struct dnvme_leg *dnvme_remap_nonlinear(struct dnvme *d, struct bio *bio)
{
	struct dnvme_location loc;

	if (unlikely(!d->geo.nr_legs))
		return d->leg;
	loc = dnvme_map_sector(&d->geo, dm_target_offset(d->ti, bio->bi_iter.bi_sector));
	dnvme_remap_bio(bio, &d->leg[loc.leg], loc.sector);
	return &d->leg[loc.leg];
}

static struct dnvme_leg *dnvme_remap_data(struct dnvme *d, struct bio *bio)
{
	if (!d->is_linear)
		return dnvme_remap_nonlinear(d, bio);
	bio->bi_iter.bi_sector += d->shift;
	bio_set_dev(bio, d->leg->dev->bdev);
	return d->leg;
}

/* Remap a clone to its leg. Returns NULL if the clone has nothing to do there. */
static struct dnvme_leg *dnvme_remap_special(struct dnvme *d, struct bio *bio)
{
	struct dnvme_leg *leg;

	if (unlikely(!d->geo.nr_legs))
		return d->leg;
	if (!(bio->bi_opf & REQ_PREFLUSH) && !dnvme_is_range_op(bio)) {
		if (bio_op(bio) == REQ_OP_WRITE)
			bio->bi_opf |= d->write_flags;
		return dnvme_remap_data(d, bio);
	}
	if (bio_op(bio) == REQ_OP_DISCARD &&
	    dnvme_option_given(&d->spec.opts, DNVME_OPTION_PREALLOCATE))
		return NULL;
	leg = &d->leg[dm_bio_get_target_bio_nr(bio)];
	if (dnvme_is_range_op(bio))
		return dnvme_remap_range(d, bio, leg) ? leg : NULL;
	bio_set_dev(bio, leg->dev->bdev);
	return leg;
}

/*
 * Record the state needed to resubmit @bio. A bio with an encryption or
 * integrity context cannot be resubmitted, because the block layer frees these
 * contexts before it completes the bio.
 */
static void dnvme_record_bio(struct dnvme_io *io, struct bio *bio, bool plain)
{
	io->retryable = plain || (!bio_has_crypt_ctx(bio) && !bio_integrity(bio));
	io->is_last_try = false;
	io->arrived = jiffies;
	io->flags = bio->bi_flags;
	io->opf = bio->bi_opf;
	io->iter = bio->bi_iter;
}

/* The leg is closed, needs a new clock sample, or confirms reads. */
static noinline int dnvme_submit_slow(struct dnvme_leg *leg, struct bio *bio)
{
	if (!dnvme_lease_check(leg) ||
	    !dnvme_leg_enter(leg, dnvme_io_kind(bio), bio->bi_iter.bi_size))
		return dnvme_hold_bio(leg, bio);
	if (dnvme_must_confirm(leg, bio))
		dnvme_confirm_begin(leg, bio);
	else
		dnvme_bio_io(bio)->sent_ns = READ_ONCE(leg->sample_ns);
	return DM_MAPIO_REMAPPED;
}

/* A cheaper dnvme_io_kind() for plain reads and writes. */
static enum dnvme_io_kind dnvme_plain_kind(const struct bio *bio)
{
	return op_is_write(bio->bi_opf) ? DNVME_WRITES : DNVME_READS;
}

/* @plain is a compile-time constant: true if @bio came through the fast path. */
static __always_inline int dnvme_submit(struct dnvme *d, struct dnvme_leg *leg, struct bio *bio,
					bool plain)
{
	struct dnvme_io *io = dnvme_bio_io(bio);
	enum dnvme_io_kind kind;

	if (d->records)
		dnvme_record_bio(io, bio, plain);
	io->leg = leg;
	io->sent_ns = dnvme_read_racy(leg->sample_ns);
	if (unlikely(!dnvme_leg_sample_valid(leg)))
		return dnvme_submit_slow(leg, bio);
	kind = plain ? dnvme_plain_kind(bio) : dnvme_io_kind(bio);
	if (likely(dnvme_leg_enter(leg, kind, bio->bi_iter.bi_size)))
		return DM_MAPIO_REMAPPED;
	return dnvme_hold_bio(leg, bio);
}

/* Like dnvme_submit(), for any bio of the slow path. @unmaps: see dnvme_thin_begin(). */
static int dnvme_submit_special(struct dnvme *d, struct dnvme_leg *leg, struct bio *bio,
				bool unmaps)
{
	int r;

	if (d->thin_shift && op_is_write(bio_op(bio)) && bio_sectors(bio)) {
		dnvme_record_bio(dnvme_bio_io(bio), bio, false);
		if (!dnvme_thin_begin(leg, bio, unmaps))
			return DM_MAPIO_SUBMITTED;
	}
	r = dnvme_submit(d, leg, bio, false);
	if (r == DM_MAPIO_REQUEUE)
		dnvme_thin_end(bio, false);
	return r;
}

void dnvme_resume_write(struct dnvme_leg *leg, struct bio *bio)
{
	int r = dnvme_submit_special(leg->dnvme, leg, bio, false);

	if (r == DM_MAPIO_REMAPPED) {
		dnvme_submit_deferred(bio);
	} else if (r == DM_MAPIO_REQUEUE) {
		bio->bi_status = BLK_STS_DM_REQUEUE;
		bio_endio(bio);
	}
}

/* A zero write that has to be held is later released as an ordinary write. */
static noinline int dnvme_map_zero_write(struct dnvme *d, struct dnvme_leg *leg, struct bio *bio)
{
	int r;

	dnvme_unmap_trim(leg, bio);
	r = dnvme_submit_special(d, leg, bio, true);
	if (r != DM_MAPIO_REMAPPED)
		return r;
	dnvme_unmap_queue(leg, bio);
	return DM_MAPIO_SUBMITTED;
}

/* With read_only. An empty flush is a write without sectors, and is not failed. */
static noinline int dnvme_map_read_only(struct dnvme *d, struct dnvme_leg *leg, struct bio *bio)
{
	if (!op_is_write(bio_op(bio)) || !bio_sectors(bio))
		return dnvme_submit_special(d, leg, bio, false);
	dnvme_bio_io(bio)->leg = NULL;
	bio_io_error(bio);
	return DM_MAPIO_SUBMITTED;
}

static noinline int dnvme_map_stable(struct dnvme *d, struct dnvme_leg *leg, struct bio *bio)
{
	int r;

	dnvme_stable_begin(d, bio);
	r = dnvme_submit_special(d, leg, bio, false);
	if (r == DM_MAPIO_REQUEUE)
		dnvme_stable_end(d, bio);
	return r;
}

/* These options exclude each other, and share one test so that neither adds a cost. */
#define DNVME_WRITE_FILTERS (BIT(DNVME_OPTION_READ_ONLY) | BIT(DNVME_OPTION_UNMAP_ZEROES) | \
			     BIT(DNVME_OPTION_STABLE_WRITES))

static noinline int dnvme_map_special(struct dnvme *d, struct bio *bio)
{
	struct dnvme_leg *leg = dnvme_remap_special(d, bio);

	dnvme_bio_io(bio)->thin.leg = NULL;
	if (leg && (d->spec.opts.given & DNVME_WRITE_FILTERS)) {
		if (dnvme_option_given(&d->spec.opts, DNVME_OPTION_READ_ONLY))
			return dnvme_map_read_only(d, leg, bio);
		if (d->copies && bio_op(bio) == REQ_OP_WRITE)
			return dnvme_map_stable(d, leg, bio);
		if (dnvme_option_given(&d->spec.opts, DNVME_OPTION_UNMAP_ZEROES) && leg->dev &&
		    dnvme_is_zero_write(bio))
			return dnvme_map_zero_write(d, leg, bio);
	}
	if (leg)
		return dnvme_submit_special(d, leg, bio, dnvme_is_range_op(bio));
	dnvme_bio_io(bio)->leg = NULL;
	bio_endio(bio);
	return DM_MAPIO_SUBMITTED;
}

blk_opf_t dnvme_slow_path_flags(const struct dnvme *d)
{
	blk_opf_t slow_flags = REQ_PREFLUSH | REQ_INTEGRITY | (REQ_OP_MASK & ~REQ_OP_WRITE);

	if (d->write_flags || dnvme_option_given(&d->spec.opts, DNVME_OPTION_READ_ONLY) ||
	    dnvme_option_given(&d->spec.opts, DNVME_OPTION_STABLE_WRITES))
		slow_flags |= REQ_OP_WRITE;
	return slow_flags;
}

/*
 * The I/O fast path: the benchmarks count its instructions. It handles reads
 * and writes that have none of d->slow_flags set.
 */
int dnvme_map(struct dm_target *ti, struct bio *bio)
{
	struct dnvme *d = ti->private;

	if (unlikely((bio->bi_opf & d->slow_flags) || bio_has_crypt_ctx(bio)))
		return dnvme_map_special(d, bio);
	return dnvme_submit(d, dnvme_remap_data(d, bio), bio, true);
}

/*
 * An unsupported operation, or one that would block, does not indicate a faulty
 * leg. Reads and writes are the exception, because every device supports them:
 * NVMe reports "not supported" for a namespace that has been removed.
 */
static bool dnvme_is_leg_error(const struct bio *bio, blk_status_t error)
{
	if (error == BLK_STS_NOTSUPP)
		return !dnvme_is_range_op(bio) && !(bio->bi_opf & (REQ_NOWAIT | REQ_POLLED));
	return error != BLK_STS_AGAIN;
}

/* Failed read-ahead is not held, because its result is only a hint. */
static bool dnvme_may_hold_error(const struct dnvme *d, struct bio *bio, blk_status_t error)
{
	if ((error == BLK_STS_MEDIUM || error == BLK_STS_NOSPC) &&
	    dnvme_option_given(&d->spec.opts, DNVME_OPTION_PASS_MEDIUM_ERRORS))
		return false;
	return d->can_retry && dnvme_bio_io(bio)->retryable && !(bio->bi_opf & REQ_RAHEAD);
}

static int dnvme_exit_failed(struct dnvme *d, struct bio *bio, blk_status_t error)
{
	struct dnvme_io *io = dnvme_bio_io(bio);
	struct dnvme_leg *leg = io->leg;

	if (!leg)
		return DM_ENDIO_DONE;
	io->leg = NULL;
	if (dnvme_may_park(d, bio, error))
		return dnvme_park_failed(leg, bio);
	if (dnvme_is_leg_error(bio, error)) {
		atomic_inc(&leg->errors);
		if (dnvme_may_hold_error(d, bio, error))
			return dnvme_hold_failed(leg, bio);
	}
	dnvme_leg_exit(leg);
	return DM_ENDIO_DONE;
}

static bool dnvme_may_be_tracked(const struct dnvme *d, const struct bio *bio)
{
	return d->thin_shift && op_is_write(bio_op(bio));
}

static noinline int dnvme_end_io_error(struct bio *bio, blk_status_t *error, struct dm_target *ti)
{
	int r;

	if (dnvme_bio_io(bio)->leg && dnvme_may_be_tracked(ti->private, bio))
		dnvme_thin_flush_failed(bio);
	r = dnvme_exit_failed(ti->private, bio, *error);
	if (r != DM_ENDIO_INCOMPLETE && dnvme_may_be_tracked(ti->private, bio))
		dnvme_thin_end(bio, false);
	if (r != DM_ENDIO_INCOMPLETE)
		dnvme_stable_end(ti->private, bio);
	return r;
}

static noinline int dnvme_end_io_renew(struct dnvme_leg *leg, s64 sent_ns)
{
	dnvme_lease_renew(leg, sent_ns);
	dnvme_leg_exit(leg);
	return DM_ENDIO_DONE;
}

static __always_inline int dnvme_exit_succeeded(const struct dnvme_io *io)
{
	if (unlikely(io->sent_ns > dnvme_read_racy(io->leg->renew_after_ns)))
		return dnvme_end_io_renew(io->leg, io->sent_ns);
	dnvme_leg_exit(io->leg);
	return DM_ENDIO_DONE;
}

/* For confirm_reads, lost_marker, stable_writes and thin_block. */
static noinline int dnvme_end_io_slow(struct dnvme *d, struct bio *bio, blk_status_t *error)
{
	struct dnvme_io *io = dnvme_bio_io(bio);

	if (bio_op(bio) == REQ_OP_READ &&
	    dnvme_option_given(&d->spec.opts, DNVME_OPTION_LOST_MARKER) &&
	    unlikely(dnvme_read_is_marked(d, bio)))
		*error = BLK_STS_MEDIUM;
	if (dnvme_must_confirm(io->leg, bio) && !dnvme_is_confirmed(io->leg, bio))
		return dnvme_hold_unconfirmed_read(io->leg, bio);
	if (dnvme_may_be_tracked(d, bio) && unlikely(io->thin.needs_flush) && dnvme_thin_flush(bio))
		return DM_ENDIO_INCOMPLETE;
	if (dnvme_may_be_tracked(d, bio) && unlikely(!dnvme_thin_end(bio, true))) {
		dnvme_restore_bio(io->leg, bio);
		io->opf |= REQ_FUA;
		dnvme_thin_repeat(io->leg, bio);
		return DM_ENDIO_INCOMPLETE;
	}
	dnvme_stable_end(d, bio);
	return dnvme_exit_succeeded(io);
}

int dnvme_end_io(struct dm_target *ti, struct bio *bio, blk_status_t *error)
{
	struct dnvme *d = ti->private;
	const struct dnvme_io *io;

	if (unlikely(*error))
		return dnvme_end_io_error(bio, error, ti);
	io = dnvme_bio_io(bio);
	if (unlikely(!io->leg))
		return DM_ENDIO_DONE;
	if (unlikely(d->slow_end))
		return dnvme_end_io_slow(d, bio, error);
	return dnvme_exit_succeeded(io);
}
