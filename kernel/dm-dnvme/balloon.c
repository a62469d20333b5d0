// SPDX-License-Identifier: GPL-2.0-only

#include <linux/log2.h>
#include <linux/module.h>
#include <linux/sched/mm.h>
#include <linux/sizes.h>
#include <linux/slab.h>

#include "../compat/workqueue.h"
#include "balloon.h"
#include "dnvme.h"

/* One step writes so many sectors, or discards so many blocks. */
#define DNVME_FILL_SECTORS (SZ_8M >> SECTOR_SHIFT)
#define DNVME_DEFLATE_BLOCKS 1024

/* Delays after an error, and while an earlier table has I/O in flight. */
#define DNVME_BALLOON_RETRY (5 * HZ)
#define DNVME_BALLOON_POLL (HZ / 10)

/*
 * A write or a flush can wait for a free block that only the next table will
 * provide, so a suspend does not wait for it. The tables on one thin device
 * share this state, and at most one such I/O is in flight.
 */
struct dnvme_balloon_io {
	/* Protected by dnvme_balloons_lock. */
	struct list_head node;
	struct block_device *bdev;
	unsigned int users;

	atomic_t in_flight;
	blk_status_t status;		/* valid when it is no longer in flight */
};

struct dnvme_balloon {
	/* Constant after the constructor. */
	struct dm_target *ti;
	struct dm_dev *dev;
	struct dnvme_balloon_io *io;
	u64 block, kept, size, end;

	/* Written only by the work item. */
	char state;			/* DNVME_BALLOON_* */
	sector_t filled;		/* all sectors below it are zeroes */
	sector_t mapped;		/* this pass has discarded all sectors from it on */
	bool must_repeat;		/* this pass has overlapped with I/O of an earlier table */

	bool active;			/* between a resume and a suspend */
	struct delayed_work work;
};

static DEFINE_MUTEX(dnvme_balloons_lock);
static LIST_HEAD(dnvme_balloon_ios);
static DECLARE_WAIT_QUEUE_HEAD(dnvme_balloon_wait);

/* The data of all writes of balloons. No other bio has this page. */
static struct page *dnvme_balloon_page;

/* ---- I/O that can outlast its table -------------------------------------- */

static struct dnvme_balloon_io *dnvme_balloon_io_get(struct block_device *bdev)
{
	struct dnvme_balloon_io *io;

	mutex_lock(&dnvme_balloons_lock);
	list_for_each_entry(io, &dnvme_balloon_ios, node)
		if (io->bdev == bdev)
			goto found;
	io = kzalloc(sizeof(*io), GFP_KERNEL);
	if (!io)
		goto out;
	io->bdev = bdev;
	list_add(&io->node, &dnvme_balloon_ios);
found:
	io->users++;
out:
	mutex_unlock(&dnvme_balloons_lock);
	return io;
}

static bool dnvme_balloon_io_is_idle(struct dnvme_balloon_io *io)
{
	return !atomic_read_acquire(&io->in_flight);
}

/* The last user keeps the device open until the I/O has ended. */
static void dnvme_balloon_io_put(struct dnvme_balloon_io *io)
{
	bool is_last;

	mutex_lock(&dnvme_balloons_lock);
	is_last = !--io->users;
	if (is_last)
		list_del(&io->node);
	mutex_unlock(&dnvme_balloons_lock);
	if (!is_last)
		return;
	wait_event_idle(dnvme_balloon_wait, dnvme_balloon_io_is_idle(io));
	kfree(io);
}

static void dnvme_balloon_endio(struct bio *bio)
{
	struct dnvme_balloon_io *io = bio->bi_private;

	io->status = bio->bi_status;
	bio_put(bio);
	atomic_set_release(&io->in_flight, 0);
	wake_up_all(&dnvme_balloon_wait);
}

/*
 * Writes zeroes from b->filled to @end, or flushes if that range is empty.
 * Returns -EBUSY if earlier I/O is in flight, or a suspend has ended the wait.
 */
static int dnvme_balloon_write(struct dnvme_balloon *b, sector_t end)
{
	struct dnvme_balloon_io *io = b->io;
	sector_t sector = b->filled;
	struct bio *bio = NULL;
	unsigned int i;

	if (atomic_cmpxchg(&io->in_flight, 0, 1))
		return -EBUSY;
	while (sector < end) {
		bio = blk_next_bio(bio, b->dev->bdev, BIO_MAX_VECS, REQ_OP_WRITE, GFP_NOIO);
		bio->bi_iter.bi_sector = sector;
		for (i = 0; i < BIO_MAX_VECS && sector < end; i++, sector += PAGE_SECTORS)
			__bio_add_page(bio, dnvme_balloon_page, PAGE_SIZE, 0);
	}
	if (!bio)
		bio = bio_alloc(b->dev->bdev, 0, REQ_OP_WRITE | REQ_PREFLUSH, GFP_NOIO);
	bio->bi_private = io;
	bio->bi_end_io = dnvme_balloon_endio;
	submit_bio(bio);
	wait_event_idle(dnvme_balloon_wait, dnvme_balloon_io_is_idle(io) || !READ_ONCE(b->active));
	return dnvme_balloon_io_is_idle(io) ? blk_status_to_errno(io->status) : -EBUSY;
}

/* ---- The background work ------------------------------------------------- */

/* A flush makes the pool commit. */
static int dnvme_balloon_commit(struct dnvme_balloon *b, char state)
{
	int r = dnvme_balloon_write(b, b->filled);

	if (r)
		return r;
	WRITE_ONCE(b->state, state);
	dm_table_event(b->ti->table);
	return 0;
}

/* A write of an earlier table can map a block again, so the pass is repeated after it. */
static int dnvme_balloon_deflate(struct dnvme_balloon *b)
{
	sector_t count = min(b->mapped - b->size, b->block * DNVME_DEFLATE_BLOCKS);
	int r;

	b->must_repeat |= !dnvme_balloon_io_is_idle(b->io);
	r = count ? blkdev_issue_discard(b->dev->bdev, b->mapped - count, count, GFP_NOIO) : 0;
	if (r)
		return r;
	b->mapped -= count;
	if (b->mapped > b->size)
		return 0;
	WRITE_ONCE(b->state, DNVME_BALLOON_COMMITTING);
	if (!dnvme_balloon_io_is_idle(b->io))
		return -EBUSY;
	if (!b->must_repeat)
		return dnvme_balloon_commit(b, DNVME_BALLOON_FILLING);
	b->mapped = b->end;
	b->must_repeat = false;
	return 0;
}

static int dnvme_balloon_fill(struct dnvme_balloon *b)
{
	sector_t end = min_t(sector_t, b->size, b->filled + DNVME_FILL_SECTORS);
	int r;

	if (b->filled == end)
		return dnvme_balloon_commit(b, DNVME_BALLOON_FULL);
	r = dnvme_balloon_write(b, end);
	if (!r)
		WRITE_ONCE(b->filled, end);
	return r;
}

/* Hosts may be waiting for a deflation. Filling uses half of the time. */
static void dnvme_balloon_work(struct work_struct *work)
{
	struct dnvme_balloon *b = container_of(work, struct dnvme_balloon, work.work);
	bool fills = b->state == DNVME_BALLOON_FILLING;
	unsigned long delay, start = jiffies;
	unsigned int noio;
	int r;

	if (b->state == DNVME_BALLOON_FULL)
		return;
	noio = memalloc_noio_save();
	r = fills ? dnvme_balloon_fill(b) : dnvme_balloon_deflate(b);
	memalloc_noio_restore(noio);
	if (r)
		delay = r == -EBUSY ? DNVME_BALLOON_POLL : DNVME_BALLOON_RETRY;
	else
		delay = fills ? jiffies - start : 0;
	queue_delayed_work(system_dfl_wq, &b->work, delay);
}

/* ---- dnvme-balloon ------------------------------------------------------- */

static int dnvme_balloon_parse(struct dnvme_balloon *b, unsigned int argc, char **argv)
{
	struct dm_target *ti = b->ti;

	if (argc != 5 || dnvme_parse_u64(argv[1], &b->block) ||
	    dnvme_parse_u64(argv[2], &b->kept) || dnvme_parse_u64(argv[3], &b->size) ||
	    dnvme_parse_u64(argv[4], &b->end))
		ti->error = "Expected <thin device> <block sectors> <kept> <size> <end>";
	else if (!is_power_of_2(b->block) || b->block < PAGE_SECTORS ||
		 b->block > SZ_1G >> SECTOR_SHIFT)
		ti->error = "Block size must be a power of two from a page to 1 GiB";
	else if (!IS_ALIGNED(b->kept | b->size | b->end, b->block))
		ti->error = "Positions must be multiples of the block size";
	else if (b->kept > b->size || b->size > b->end || b->end > ti->len)
		ti->error = "Expected kept <= size <= end <= length";
	else
		return 0;
	return -EINVAL;
}

static int dnvme_balloon_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dnvme_balloon *b = kzalloc(sizeof(*b), GFP_KERNEL);
	int r;

	if (!b) {
		ti->error = "Out of memory";
		return -ENOMEM;
	}
	b->ti = ti;
	ti->error = "Thin device cannot be opened";
	r = dnvme_balloon_parse(b, argc, argv) ?:
	    dm_get_device(ti, argv[0], dm_table_get_mode(ti->table), &b->dev);
	if (r)
		goto free;
	b->io = dnvme_balloon_io_get(b->dev->bdev);
	if (!b->io) {
		ti->error = "Out of memory";
		r = -ENOMEM;
		goto put;
	}
	b->state = DNVME_BALLOON_DEFLATING;
	b->filled = b->kept;
	b->mapped = b->end;
	INIT_DELAYED_WORK(&b->work, dnvme_balloon_work);
	ti->private = b;
	return 0;

put:
	dm_put_device(ti, b->dev);
free:
	kfree(b);
	return r;
}

static void dnvme_balloon_dtr(struct dm_target *ti)
{
	struct dnvme_balloon *b = ti->private;

	dnvme_balloon_io_put(b->io);
	dm_put_device(ti, b->dev);
	kfree(b);
}

static int dnvme_balloon_map(struct dm_target *ti, struct bio *bio)
{
	if (bio_op(bio) != REQ_OP_READ)
		return DM_MAPIO_KILL;
	zero_fill_bio(bio);
	bio_endio(bio);
	return DM_MAPIO_SUBMITTED;
}

static void dnvme_balloon_postsuspend(struct dm_target *ti)
{
	struct dnvme_balloon *b = ti->private;

	WRITE_ONCE(b->active, false);
	wake_up_all(&dnvme_balloon_wait);
	cancel_delayed_work_sync(&b->work);
}

static void dnvme_balloon_resume(struct dm_target *ti)
{
	struct dnvme_balloon *b = ti->private;

	WRITE_ONCE(b->active, true);
	queue_delayed_work(system_dfl_wq, &b->work, 0);
}

static void dnvme_balloon_status(struct dm_target *ti, status_type_t type, unsigned int flags,
				 char *result, unsigned int maxlen)
{
	struct dnvme_balloon *b = ti->private;
	unsigned int sz = 0;

	switch (type) {
	case STATUSTYPE_INFO:
		DMEMIT("%c %llu", READ_ONCE(b->state), READ_ONCE(b->filled));
		break;
	case STATUSTYPE_TABLE:
		DMEMIT("%s %llu %llu %llu %llu", b->dev->name, b->block, b->kept, b->size, b->end);
		break;
	case STATUSTYPE_IMA:
		*result = '\0';
		break;
	}
}

static int dnvme_balloon_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn,
					 void *data)
{
	struct dnvme_balloon *b = ti->private;

	return fn(ti, b->dev, 0, ti->len, data);
}

static struct target_type dnvme_balloon_target = {
	.name = DNVME_BALLOON_TARGET,
	.version = { DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR, DNVME_VERSION_PATCH },
	.features = DM_TARGET_SINGLETON,
	.module = THIS_MODULE,
	.ctr = dnvme_balloon_ctr,
	.dtr = dnvme_balloon_dtr,
	.map = dnvme_balloon_map,
	.postsuspend = dnvme_balloon_postsuspend,
	.resume = dnvme_balloon_resume,
	.status = dnvme_balloon_status,
	.iterate_devices = dnvme_balloon_iterate_devices,
};

/* ---- dnvme-bypass -------------------------------------------------------- */

struct dnvme_bypass {
	struct dm_dev *dev;
	struct dm_dev *plain;
	u64 offset;
};

static void dnvme_bypass_dtr(struct dm_target *ti)
{
	struct dnvme_bypass *b = ti->private;

	if (b->plain)
		dm_put_device(ti, b->plain);
	if (b->dev)
		dm_put_device(ti, b->dev);
	kfree(b);
}

static int dnvme_bypass_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dnvme_bypass *b = kzalloc(sizeof(*b), GFP_KERNEL);
	int r = -EINVAL;

	if (!b) {
		ti->error = "Out of memory";
		return -ENOMEM;
	}
	ti->private = b;
	ti->num_flush_bios = 1;
	ti->error = "Expected <device> <offset> <device for balloons>";
	if (argc == 3 && !dnvme_parse_u64(argv[1], &b->offset)) {
		ti->error = "Device cannot be opened";
		r = dm_get_device(ti, argv[0], dm_table_get_mode(ti->table), &b->dev) ?:
		    dm_get_device(ti, argv[2], dm_table_get_mode(ti->table), &b->plain);
	}
	if (r)
		dnvme_bypass_dtr(ti);
	return r;
}

static int dnvme_bypass_map(struct dm_target *ti, struct bio *bio)
{
	struct dnvme_bypass *b = ti->private;
	bool is_of_balloon = bio_has_data(bio) && bio_page(bio) == dnvme_balloon_page;

	bio_set_dev(bio, (is_of_balloon ? b->plain : b->dev)->bdev);
	if (bio_sectors(bio))
		bio->bi_iter.bi_sector = b->offset + dm_target_offset(ti, bio->bi_iter.bi_sector);
	return DM_MAPIO_REMAPPED;
}

static void dnvme_bypass_status(struct dm_target *ti, status_type_t type, unsigned int flags,
				char *result, unsigned int maxlen)
{
	struct dnvme_bypass *b = ti->private;
	unsigned int sz = 0;

	*result = '\0';
	if (type == STATUSTYPE_TABLE)
		DMEMIT("%s %llu %s", b->dev->name, b->offset, b->plain->name);
}

static int dnvme_bypass_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn,
					void *data)
{
	struct dnvme_bypass *b = ti->private;

	return fn(ti, b->dev, b->offset, ti->len, data) ?:
	       fn(ti, b->plain, b->offset, ti->len, data);
}

static struct target_type dnvme_bypass_target = {
	.name = DNVME_BYPASS_TARGET,
	.version = { DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR, DNVME_VERSION_PATCH },
	.module = THIS_MODULE,
	.ctr = dnvme_bypass_ctr,
	.dtr = dnvme_bypass_dtr,
	.map = dnvme_bypass_map,
	.status = dnvme_bypass_status,
	.iterate_devices = dnvme_bypass_iterate_devices,
};

int dnvme_balloon_init(void)
{
	int r;

	dnvme_balloon_page = alloc_page(GFP_KERNEL | __GFP_ZERO);
	if (!dnvme_balloon_page)
		return -ENOMEM;
	r = dm_register_target(&dnvme_balloon_target);
	if (r)
		goto free_page;
	r = dm_register_target(&dnvme_bypass_target);
	if (r)
		goto unregister;
	return 0;

unregister:
	dm_unregister_target(&dnvme_balloon_target);
free_page:
	__free_page(dnvme_balloon_page);
	return r;
}

void dnvme_balloon_exit(void)
{
	dm_unregister_target(&dnvme_bypass_target);
	dm_unregister_target(&dnvme_balloon_target);
	__free_page(dnvme_balloon_page);
}

MODULE_ALIAS("dm-" DNVME_BALLOON_TARGET);
MODULE_ALIAS("dm-" DNVME_BYPASS_TARGET);
