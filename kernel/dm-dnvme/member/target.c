// SPDX-License-Identifier: GPL-2.0-only

#include <linux/module.h>
#include <linux/slab.h>

#include "../../compat/dm.h"
#include "fast.h"
#include "request.h"
#include "shrink.h"
#include "substitutes.h"
#include "target.h"

static int dnvme_member_parse_length(struct dnvme_member *m)
{
	const sector_t windows = DNVME_MEMBER_WINDOWS_START >> SECTOR_SHIFT;
	const unsigned int per_extent = DNVME_MEMBER_WINDOWS * DNVME_EXTENT_SECTORS;
	sector_t len = m->ti->len;

	if (len <= windows || (len - windows) % per_extent ||
	    (len - windows) / per_extent > DNVME_MEMBER_EXTENTS_MAX) {
		m->ti->error = "Length must be 2^43 sectors plus 16384 for each MiB of data";
		return -EINVAL;
	}
	m->nr_extents = (len - windows) / per_extent;
	m->nr_slots = m->nr_extents;
	m->limit = m->nr_extents;
	return 0;
}

/* <space> <limit> <growths> */
static int dnvme_member_parse_space(struct dnvme_member *m, char **argv)
{
	u64 space, limit;

	if (m->nr_extents > DNVME_MEMBER_SPARSE_EXTENTS_MAX) {
		m->ti->error = "A sparse member has at most 128 TiB of data";
		return -EINVAL;
	}
	if (dnvme_parse_u64(argv[0], &space) || dnvme_parse_u64(argv[1], &limit) || !limit ||
	    limit > space || space > DNVME_MEMBER_SPARSE_EXTENTS_MAX) {
		m->ti->error = "Expected 1 <= limit <= space <= 2^27";
		return -EINVAL;
	}
	if (dnvme_parse_u64(argv[2], &m->growths)) {
		m->ti->error = "Invalid number of growths";
		return -EINVAL;
	}
	m->nr_slots = space;
	m->limit = limit;
	return 0;
}

static int dnvme_member_parse(struct dnvme_member *m, unsigned int argc, char **argv)
{
	struct dm_target *ti = m->ti;

	m->may_format = argc > 3 && !strcmp(argv[argc - 1], DNVME_MEMBER_OPT_FORMAT);
	argc -= m->may_format;
	m->is_sparse = argc == 7 && !strcmp(argv[3], DNVME_MEMBER_OPT_SPARSE);
	if (argc != 3 && !m->is_sparse)
		ti->error = "Expected <dev> <offset> <uuid> [sparse <space> <limit> <n>] [format]";
	else if (dnvme_parse_u64(argv[1], &m->offset) || m->offset % DNVME_BLOCK_SECTORS)
		ti->error = "Offset must be a multiple of 8 sectors";
	else if (strlen(argv[2]) != UUID_STRING_LEN || uuid_parse(argv[2], &m->uuid))
		ti->error = "Invalid uuid";
	else
		return dnvme_member_parse_length(m) ?:
		       (m->is_sparse ? dnvme_member_parse_space(m, argv + 4) : 0);
	return -EINVAL;
}

static int dnvme_member_open(struct dnvme_member *m, const char *path)
{
	struct dm_target *ti = m->ti;
	sector_t size;
	int r;

	r = dm_get_device(ti, path, dm_table_get_mode(ti->table), &m->dev);
	if (r) {
		ti->error = "Device cannot be opened";
		m->dev = NULL;
		return r;
	}
	size = bdev_nr_sectors(m->dev->bdev);
	if (m->offset > size || size - m->offset < dnvme_sectors_for(m->nr_slots))
		ti->error = "Device is too small";
	else if (bdev_logical_block_size(m->dev->bdev) > DNVME_MEMBER_BLOCK)
		ti->error = "Logical block size of the device exceeds 4096";
	else
		return 0;
	return -EINVAL;
}

static int dnvme_member_alloc(struct dnvme_member *m)
{
	m->ti->error = "Out of memory";
	m->io_wq = alloc_workqueue("dm-dnvme-member", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	m->meta_wq = alloc_workqueue("dm-dnvme-sums", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	if (!m->io_wq || !m->meta_wq)
		return -ENOMEM;
	dnvme_shrink_init(m);
	return dnvme_regions_init(m) ?: dnvme_directory_init(m);
}

/*
 * Also frees a partly constructed target. Teardown order:
 *
 * 1. dm core has waited for all bios;
 * 2. postsuspend has stopped all delayed work, and has waited for all metadata I/O;
 * 3. destroy_workqueue() waits for work items that have completed their last bio;
 * 4. the tables leave the cache, through which other members can reach the regions;
 * 5. nothing uses the memory and the device any more.
 */
static void dnvme_member_dtr(struct dm_target *ti)
{
	struct dnvme_member *m = ti->private;

	if (m->io_wq)
		destroy_workqueue(m->io_wq);
	if (m->meta_wq)
		destroy_workqueue(m->meta_wq);
	dnvme_sums_remove_member(m);
	dnvme_substitutes_clear(m);
	dnvme_directory_exit(m);
	dnvme_regions_exit(m);
	if (m->dev)
		dm_put_device(ti, m->dev);
	kfree(m);
}

/* The old table may still be in use, so this reads nothing. */
static int dnvme_member_ctr(struct dm_target *ti, unsigned int argc, char **argv)
{
	struct dnvme_member *m = kzalloc(sizeof(*m), GFP_KERNEL);
	int r;

	if (!m) {
		ti->error = "Out of memory";
		return -ENOMEM;
	}
	m->ti = ti;
	spin_lock_init(&m->lock);
	mutex_init(&m->substitutes_lock);
	xa_init(&m->substitutes);
	xa_init(&m->extents);
	xa_init(&m->pieces);
	xa_init(&m->cells);
	init_waitqueue_head(&m->wait);
	ti->private = m;
	ti->per_io_data_size = sizeof(struct dnvme_request);

	r = dnvme_member_parse(m, argc, argv);
	dnvme_sums_add_member(m);
	r = r ?: dnvme_member_open(m, argv[0]) ?: dnvme_member_alloc(m) ?:
		 dm_set_target_max_io_len(ti, DNVME_EXTENT_SECTORS);
	if (r) {
		dnvme_member_dtr(ti);
		return r;
	}
	m->seed = crc32c(~0U, &m->uuid, sizeof(m->uuid));
	m->zero_crc = dnvme_crc(page_address(ZERO_PAGE(0)));
	return 0;
}

/* The two kinds of work queue each other. */
static void dnvme_member_postsuspend(struct dm_target *ti)
{
	dnvme_shrink_suspend(ti->private);
	dnvme_regions_suspend(ti->private);
	dnvme_shrink_suspend(ti->private);
}

static void dnvme_member_resume(struct dm_target *ti)
{
	dnvme_shrink_resume(ti->private);
	dnvme_regions_resume(ti->private);
}

/* The table line omits "format", which concerns only the first load. */
static void dnvme_member_status(struct dm_target *ti, status_type_t type, unsigned int flags,
				char *result, unsigned int maxlen)
{
	struct dnvme_member *m = ti->private;
	unsigned int sz = 0;

	switch (type) {
	case STATUSTYPE_INFO:
		DMEMIT("%c %u %u %lld %lld %lld %lld %lld %u %u", READ_ONCE(m->state),
		       bitmap_weight(m->dirty_regions, m->nr_regions),
		       READ_ONCE(m->nr_unchecked), atomic64_read(&m->table_reads),
		       atomic64_read(&m->table_writes), atomic64_read(&m->failed_reads),
		       atomic64_read(&m->repaired), atomic64_read(&m->damaged_metadata),
		       READ_ONCE(m->used_slots), READ_ONCE(m->needed_slots));
		break;
	case STATUSTYPE_TABLE:
		DMEMIT("%s %llu %pUb", m->dev->name, m->offset, &m->uuid);
		if (m->is_sparse)
			DMEMIT(" " DNVME_MEMBER_OPT_SPARSE " %u %u %llu", m->nr_slots, m->limit,
			       m->growths);
		break;
	case STATUSTYPE_IMA:
		*result = '\0';
		break;
	}
}

static int dnvme_member_iterate_devices(struct dm_target *ti, iterate_devices_callout_fn fn,
					void *data)
{
	struct dnvme_member *m = ti->private;

	return fn(ti, m->dev, m->offset, dnvme_sectors_for(m->nr_slots), data);
}

static void dnvme_member_io_hints(struct dm_target *ti, struct queue_limits *limits)
{
	compat_limits_no_write_cache(limits);
}

static struct target_type dnvme_member_target = {
	.name = DNVME_MEMBER_TARGET,
	.version = { DNVME_VERSION_MAJOR, DNVME_VERSION_MINOR, DNVME_VERSION_PATCH },
	.module = THIS_MODULE,
	.ctr = dnvme_member_ctr,
	.dtr = dnvme_member_dtr,
	.map = dnvme_member_map,
	.postsuspend = dnvme_member_postsuspend,
	.resume = dnvme_member_resume,
	.status = dnvme_member_status,
	.iterate_devices = dnvme_member_iterate_devices,
	.io_hints = dnvme_member_io_hints,
};

int dnvme_member_init(void)
{
	int r = dnvme_blocks_init();

	if (r)
		return r;
	r = dm_register_target(&dnvme_member_target);
	if (r)
		dnvme_blocks_exit();
	return r;
}

void dnvme_member_exit(void)
{
	dm_unregister_target(&dnvme_member_target);
	dnvme_blocks_exit();
}

MODULE_ALIAS("dm-" DNVME_MEMBER_TARGET);
