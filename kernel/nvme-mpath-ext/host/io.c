// SPDX-License-Identifier: GPL-2.0-only

#include <linux/bio.h>
#include <linux/blk-crypto.h>
#include <linux/blkdev.h>
#include <linux/jiffies.h>
#include <linux/ktime.h>

#include "break.h"
#include "event.h"
#include "io.h"
#include "path.h"

/* Records the first completion after an acknowledgment as the end of the failover. */
static noinline void mp_io_record_completion(struct mp_path *path)
{
	struct mp_head *head = path->head;
	unsigned long flags;

	spin_lock_irqsave(&head->lock, flags);
	if (path->record_completion && !head->last_failover.completed_ns)
		head->last_failover.completed_ns = ktime_get_ns();
	path->record_completion = false;
	spin_unlock_irqrestore(&head->lock, flags);
}

static void mp_io_end(struct mp_io *io, blk_status_t status)
{
	struct bio *bio = io->bio;

	if (io->history.counted)
		bio_end_io_acct(bio, io->history.start);
	/* Do not overwrite an error that a chained bio has set. */
	if (unlikely(status))
		bio->bi_status = status;
	bio_put(&io->clone);
	bio_endio(bio);
}

/* ---- Adding to the queue ---- */

/*
 * Returns an active path with an in_flight reference, or NULL. The caller holds head->lock,
 * which keeps the path from being removed.
 */
static struct mp_path *mp_queue_get_active_path(struct mp_head *head)
{
	struct mp_path *path;

	for (path = mp_path_first(head); path; path = mp_path_next(path)) {
		if (path->state == MP_ACTIVE ||
		    (mp_break_activation() && path->state == MP_ASKED)) {
			percpu_ref_get(&path->in_flight);
			return path;
		}
	}
	return NULL;
}

static void mp_queue_arm_timeout(struct mp_head *head)
{
	unsigned int timeout_ms = READ_ONCE(head->settings.queue_timeout_ms);

	if (timeout_ms && head->live)
		queue_delayed_work(mp_failover_wq, &head->expire_work,
				   msecs_to_jiffies(timeout_ms));
}

static void mp_queue_add(struct mp_head *head, struct bio_list *list, struct mp_io *io)
{
	lockdep_assert_held(&head->lock);
	io->queued = jiffies;
	bio_list_add(list, &io->clone);
	if (!head->queue.len++)
		mp_queue_arm_timeout(head);
	head->queue.ever++;
}

static struct mp_io *mp_queue_pop(struct mp_head *head)
{
	struct mp_queue *queue = &head->queue;
	struct bio *clone;

	lockdep_assert_held(&head->lock);
	clone = bio_list_pop(&queue->returned);
	if (!clone)
		clone = bio_list_pop(&queue->waiting);
	if (!clone)
		return NULL;
	queue->len--;
	return mp_io_of(clone);
}

/*
 * Handles an I/O that found no path. If a path admits I/O by now, returns it with an in_flight
 * reference. Otherwise queues or fails the I/O and returns NULL. Not inlined, to keep the fast
 * path small.
 */
static noinline struct mp_path *mp_queue_new(struct mp_head *head, struct mp_io *io)
{
	struct mp_path *path = NULL;
	blk_status_t status = BLK_STS_OK;
	unsigned long flags;

	spin_lock_irqsave(&head->lock, flags);
	if (!head->live)
		status = BLK_STS_IOERR;
	else if (head->admitting)
		path = mp_queue_get_active_path(head);
	else if (io->bio->bi_opf & REQ_NOWAIT)
		status = BLK_STS_AGAIN;
	else
		mp_queue_add(head, &head->queue.waiting, io);
	if (status == BLK_STS_IOERR)
		head->failed++;
	spin_unlock_irqrestore(&head->lock, flags);
	if (status)
		mp_io_end(io, status);
	return path;
}

static bool mp_io_tries_exhausted(struct mp_head *head, const struct mp_io *io)
{
	unsigned int max_tries = READ_ONCE(head->settings.max_tries);

	return max_tries && io->history.tries >= max_tries;
}

static void mp_queue_returned(struct mp_head *head, struct mp_io *io, blk_status_t status)
{
	unsigned long flags;
	bool keep;

	spin_lock_irqsave(&head->lock, flags);
	keep = head->live && !mp_io_tries_exhausted(head, io);
	if (keep) {
		mp_queue_add(head, &head->queue.returned, io);
		mod_delayed_work(mp_failover_wq, &head->failover_work, 0);
	} else {
		head->failed++;
	}
	spin_unlock_irqrestore(&head->lock, flags);
	if (!keep)
		mp_io_end(io, status);
}

/* ---- Completion and submission ---- */

/* Returns whether @bio is a read or write that every device supports. */
static bool mp_io_is_plain(struct bio *bio)
{
	return (bio_op(bio) == REQ_OP_READ || bio_op(bio) == REQ_OP_WRITE) &&
	       !(bio->bi_opf & (REQ_NOWAIT | REQ_POLLED)) && !bio_has_crypt_ctx(bio);
}

/*
 * Returns whether @status goes to the caller, because any other path would return it too. A
 * reservation conflict is final only on an active path; an inactive path has lost the
 * reservation to its successor. "Not supported" for a plain read or write is a path error,
 * because NVMe reports it for a namespace that the controller no longer has.
 */
static bool mp_io_error_is_final(const struct mp_path *path, struct bio *bio, blk_status_t status)
{
	if (status == BLK_STS_NOTSUPP)
		return !mp_io_is_plain(bio);
	if (status == BLK_STS_RESV_CONFLICT)
		return READ_ONCE(path->state) == MP_ACTIVE;
	return !blk_path_error(status) || status == BLK_STS_AGAIN ||
	       compat_status_is_invalid(status);
}

static noinline void mp_io_end_with_error(struct mp_io *io, struct mp_path *path)
{
	blk_status_t status = io->clone.bi_status;

	if (mp_io_error_is_final(path, io->bio, status)) {
		mp_io_end(io, status);
	} else {
		/* Losing the reservation does not make a path unhealthy. */
		if (status != BLK_STS_RESV_CONFLICT)
			mp_path_io_error(path);
		mp_queue_returned(path->head, io, status);
	}
	percpu_ref_put(&path->in_flight);
}

static void mp_io_end_clone(struct bio *clone)
{
	struct mp_io *io = mp_io_of(clone);
	struct mp_path *path = io->path;

	if (unlikely(clone->bi_status)) {
		mp_io_end_with_error(io, path);
		return;
	}
	if (unlikely(READ_ONCE(path->record_completion)))
		mp_io_record_completion(path);
	mp_io_end(io, BLK_STS_OK);
	percpu_ref_put(&path->in_flight);
}

/*
 * Sends the clone to @path, and takes over the caller's in_flight reference.
 *
 * REQ_FAILFAST_TRANSPORT makes a path error return at once, without retries in lower layers.
 * REQ_RAHEAD is cleared, because a healthy device may fail a read-ahead, which would look like
 * a path error. The clone keeps the cgroup of the original bio, regardless of the submitting
 * task.
 */
static void mp_io_send(struct mp_io *io, struct mp_path *path)
{
	struct bio *clone = &io->clone;

	io->path = path;
	io->history.tries++;
	clone->bi_bdev = path->dev.bdev;
	bio_clone_blkg_association(clone, io->bio);
	clone->bi_opf = (clone->bi_opf & ~REQ_RAHEAD) | REQ_FAILFAST_TRANSPORT;
	submit_bio_noacct(clone);
}

static struct mp_io *mp_io_alloc(struct mp_head *head, struct bio *bio, gfp_t gfp)
{
	struct bio *clone = bio_alloc_clone(NULL, bio, gfp, &head->clones);
	struct mp_io *io;

	if (unlikely(!clone))
		return NULL;
	io = mp_io_of(clone);
	io->bio = bio;
	io->history = (struct mp_history){ };
	clone->bi_end_io = mp_io_end_clone;
	return io;
}

/*
 * Sends a queued I/O. May sleep.
 *
 * Lower layers have consumed the clone, its integrity data and its encryption context, so it is
 * initialized again in place. If it were freed, a new submitter could take it. The queue could
 * then hold the bio_set's whole reserve and never be drained. REQ_NOWAIT is cleared, because
 * the original submitter is not blocked here.
 */
static void mp_io_send_again(struct mp_io *io, struct mp_path *path)
{
	struct bio *clone = &io->clone;
	int r;

	bio_uninit(clone);
	r = bio_init_clone(NULL, clone, io->bio, GFP_NOIO);
	clone->bi_pool = &path->head->clones;
	clone->bi_end_io = mp_io_end_clone;
	clone->bi_opf &= ~(REQ_NOWAIT | REQ_ALLOC_CACHE);
	bio_clear_polled(clone);
	if (unlikely(r)) {
		mp_io_end(io, BLK_STS_RESOURCE);
		mp_path_release(path);
		return;
	}
	mp_io_send(io, path);
}

static void mp_io_account(struct mp_head *head, struct mp_io *io, struct bio *bio)
{
	if (!blk_queue_io_stat(bdev_get_queue(bio->bi_bdev)))
		return;
	io->history.counted = true;
	io->history.start = bio_start_io_acct(bio);
}

/*
 * Returns a path with an in_flight reference, or NULL. The RCU read section pairs with
 * synchronize_rcu() in mp_path_drain_work(), which precedes the kill of in_flight.
 */
static struct mp_path *mp_io_select_path(struct mp_head *head)
{
	struct mp_path *path = NULL;
	unsigned int slot;
	u32 admitting;

	rcu_read_lock();
	admitting = READ_ONCE(head->admitting);
	if (likely(admitting)) {
		slot = __ffs(admitting);
		if (head->round_robin) {
			slot = mp_next_in_turn(admitting, this_cpu_read(*head->last));
			this_cpu_write(*head->last, slot);
		}
		path = rcu_dereference(head->slot[slot]);
		percpu_ref_get(&path->in_flight);
	}
	rcu_read_unlock();
	return path;
}

struct mp_path *mp_path_acquire_active(struct mp_head *head)
{
	return mp_io_select_path(head);
}

void mp_io_submit(struct bio *bio)
{
	struct mp_head *head = bio->bi_bdev->bd_disk->private_data;
	gfp_t gfp = (bio->bi_opf & REQ_NOWAIT) ? GFP_NOWAIT : GFP_NOIO;
	struct mp_io *io = mp_io_alloc(head, bio, gfp);
	struct mp_path *path;

	if (unlikely(!io)) {
		bio_wouldblock_error(bio);
		return;
	}
	mp_io_account(head, io, bio);
	path = mp_io_select_path(head);
	if (unlikely(!path)) {
		path = mp_queue_new(head, io);
		if (!path)
			return;
	}
	mp_io_send(io, path);
}

/* ---- Draining the queue ---- */

/*
 * Returns the next queued I/O that may be sent, and its path. The paths admit new I/O only when
 * the queue is empty, so that new I/O cannot overtake queued I/O.
 */
static struct mp_io *mp_queue_next(struct mp_head *head, struct mp_path **path)
{
	struct mp_io *io = NULL;

	spin_lock_irq(&head->lock);
	if (head->live && (!head->fence_pending || mp_break_activation())) {
		*path = mp_queue_get_active_path(head);
		if (*path)
			io = mp_queue_pop(head);
		if (*path && !io) {
			mp_path_admit_all(head);
			mp_path_release(*path);
		}
	}
	spin_unlock_irq(&head->lock);
	return io;
}

void mp_queue_release(struct mp_head *head)
{
	struct mp_path *path;
	struct mp_io *io;

	while ((io = mp_queue_next(head, &path))) {
		mp_io_send_again(io, path);
		cond_resched();
	}
}

static void mp_io_fail_list(struct bio_list *clones, blk_status_t status)
{
	struct bio *clone;

	while ((clone = bio_list_pop(clones)))
		mp_io_end(mp_io_of(clone), status);
}

void mp_queue_fail(struct mp_head *head)
{
	struct bio_list clones = BIO_EMPTY_LIST;
	struct mp_io *io;

	spin_lock_irq(&head->lock);
	while ((io = mp_queue_pop(head))) {
		bio_list_add(&clones, &io->clone);
		head->failed++;
	}
	spin_unlock_irq(&head->lock);
	mp_io_fail_list(&clones, BLK_STS_IOERR);
}

static void mp_queue_take_expired(struct mp_head *head, struct bio_list *list,
				  unsigned long timeout, struct bio_list *expired)
{
	struct bio *clone;

	while ((clone = bio_list_peek(list)) &&
	       time_after_eq(jiffies, mp_io_of(clone)->queued + timeout)) {
		bio_list_add(expired, bio_list_pop(list));
		head->queue.len--;
		head->failed++;
	}
}

/*
 * Returns the jiffies until the oldest I/O in @list expires, or 0. Another CPU may have
 * advanced jiffies since the caller checked.
 */
static unsigned long mp_queue_time_left(struct bio_list *list, unsigned long timeout)
{
	struct bio *clone = bio_list_peek(list);

	return clone ? timeout - min(timeout, jiffies - mp_io_of(clone)->queued) : timeout;
}

static void mp_queue_rearm_timeout(struct mp_head *head, unsigned long timeout)
{
	if (head->queue.len && head->live)
		mod_delayed_work(mp_failover_wq, &head->expire_work,
				 min(mp_queue_time_left(&head->queue.returned, timeout),
				     mp_queue_time_left(&head->queue.waiting, timeout)));
}

void mp_queue_expire(struct work_struct *work)
{
	struct mp_head *head = container_of(to_delayed_work(work), struct mp_head, expire_work);
	unsigned long timeout = msecs_to_jiffies(READ_ONCE(head->settings.queue_timeout_ms));
	struct bio_list expired = BIO_EMPTY_LIST;

	spin_lock_irq(&head->lock);
	if (timeout) {
		mp_queue_take_expired(head, &head->queue.returned, timeout, &expired);
		mp_queue_take_expired(head, &head->queue.waiting, timeout, &expired);
		mp_queue_rearm_timeout(head, timeout);
	}
	if (!bio_list_empty(&expired))
		mp_event_queue_timeout(head);
	spin_unlock_irq(&head->lock);
	mp_io_fail_list(&expired, BLK_STS_TIMEOUT);
}
