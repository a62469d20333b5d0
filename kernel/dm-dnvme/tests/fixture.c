// SPDX-License-Identifier: GPL-2.0-only

#include <linux/blkdev.h>

#include "../hold.h"
#include "../io.h"
#include "fixture.h"
#include "words.h"

#define BLOCK_SECTORS 8
#define LEG_SECTORS 1024

static_assert(offsetof(struct test_bio, tio) == sizeof(struct dnvme_io));

/* ---- The trace ----------------------------------------------------------- */

static void dnvme_trace_append(struct fixture *fx, const char *separator, const char *text)
{
	unsigned long flags;

	spin_lock_irqsave(&fx->trace_lock, flags);
	if (fx->trace[0])
		strlcat(fx->trace, separator, sizeof(fx->trace));
	strlcat(fx->trace, text, sizeof(fx->trace));
	spin_unlock_irqrestore(&fx->trace_lock, flags);
}

void fixture_trace(struct fixture *fx, const char *format, ...)
{
	char token[32];
	va_list args;

	va_start(args, format);
	vscnprintf(token, sizeof(token), format, args);
	va_end(args);
	dnvme_trace_append(fx, " ", token);
}

void fixture_trace_error(struct fixture *fx, int error)
{
	switch (error) {
	case -EBUSY:
		return dnvme_trace_append(fx, "", "=EBUSY");
	case -ESTALE:
		return dnvme_trace_append(fx, "", "=ESTALE");
	case -EINVAL:
		return dnvme_trace_append(fx, "", "=EINVAL");
	case -ENXIO:
		return dnvme_trace_append(fx, "", "=ENXIO");
	case -ETIMEDOUT:
		return dnvme_trace_append(fx, "", "=ETIMEDOUT");
	default:
		return dnvme_trace_append(fx, "", "=?");
	}
}

void fixture_expect_trace(struct fixture *fx, const char *expected)
{
	KUNIT_EXPECT_STREQ(fx->test, (const char *)fx->trace, expected);
}

static void dnvme_trace_bio(struct test_bio *tbio, const char *what, const char *mark)
{
	struct fixture *fx = tbio->fx;

	if (!fx->with_epochs)
		fixture_trace(fx, "%s%u%s", what, tbio->number, mark);
	else if (what[0] == 'A')
		fixture_trace(fx, "A(%llu)", fixture_target(fx)->epoch);
	else
		fixture_trace(fx, "%s%s", what, mark);
}

/* ---- dm core ------------------------------------------------------------- */

/* As in dm core, a bio that is pushed back goes to the head of the list. */
static void dnvme_push_back_clone(struct test_bio *tbio)
{
	dnvme_trace_bio(tbio, "H", "'");
	bio_uninit(&tbio->tio.clone);
	bio_list_add_head(&tbio->fx->pushed_back, &tbio->tio.clone);
}

/* Equivalent of clone_endio(). */
static void dnvme_clone_endio(struct test_bio *tbio, blk_status_t status)
{
	switch (dnvme_end_io(&tbio->fx->ti, &tbio->tio.clone, &status)) {
	case DM_ENDIO_INCOMPLETE:
		dnvme_trace_bio(tbio, "H", "");
		break;
	case DM_ENDIO_REQUEUE:
		dnvme_push_back_clone(tbio);
		break;
	case DM_ENDIO_DONE:
		tbio->ended = true;
		dnvme_trace_bio(tbio, status ? "X" : "C", status == BLK_STS_AGAIN ? "=AGAIN" : "");
		break;
	}
}

/* The target completed the bio itself. */
static void dnvme_clone_end_by_target(struct bio *bio)
{
	struct test_bio *tbio = bio->bi_private;

	tbio->ended_atomically = preempt_count();
	if (bio->bi_status == BLK_STS_DM_REQUEUE)
		dnvme_push_back_clone(tbio);
	else
		dnvme_clone_endio(tbio, bio->bi_status);
}

static void dnvme_prepare_clone(struct fixture *fx, unsigned int number, blk_opf_t opf)
{
	struct test_bio *tbio = &fx->tbio[number - 1];
	struct bio *bio = &tbio->tio.clone;

	tbio->fx = fx;
	tbio->number = number;
	tbio->ended = false;
	bio_init(bio, fx->upper->part0, NULL, 0, opf);
	bio->bi_iter.bi_sector = (number - 1) * BLOCK_SECTORS;
	bio->bi_iter.bi_size = opf & REQ_PREFLUSH ? 0 : BLOCK_SECTORS << SECTOR_SHIFT;
	bio->bi_end_io = dnvme_clone_end_by_target;
	bio->bi_private = tbio;
}

/* Handle the result of the map function as __map_bio() does. */
static void dnvme_handle_map_result(struct test_bio *tbio, int reply)
{
	switch (reply) {
	case DM_MAPIO_REMAPPED:
		dnvme_trace_bio(tbio, "A", "");
		submit_bio_noacct(&tbio->tio.clone);
		break;
	case DM_MAPIO_REQUEUE:
		dnvme_push_back_clone(tbio);
		break;
	case DM_MAPIO_SUBMITTED:
		if (!tbio->ended)
			dnvme_trace_bio(tbio, "H", "");
		break;
	}
}

static void dnvme_map_clone(struct test_bio *tbio)
{
	dnvme_handle_map_result(tbio, dnvme_map(&tbio->fx->ti, &tbio->tio.clone));
}

void fixture_submit_late(struct fixture *fx, unsigned int number)
{
	struct dnvme_leg *leg = fixture_target(fx)->leg;
	struct test_bio *tbio = &fx->tbio[number - 1];

	dnvme_prepare_clone(fx, number, REQ_OP_WRITE);
	bio_set_dev(&tbio->tio.clone, leg->dev->bdev);
	dnvme_handle_map_result(tbio, dnvme_hold_bio(leg, &tbio->tio.clone));
}

void fixture_submit_op(struct fixture *fx, unsigned int number, blk_opf_t opf)
{
	fixture_submit_old(fx, number, opf, 0);
}

void fixture_submit(struct fixture *fx, unsigned int number)
{
	fixture_submit_op(fx, number, REQ_OP_WRITE);
}

void fixture_submit_old(struct fixture *fx, unsigned int number, blk_opf_t opf,
			unsigned int age_ms)
{
	struct test_bio *tbio = &fx->tbio[number - 1];

	dnvme_prepare_clone(fx, number, opf);
	dnvme_map_clone(tbio);
	tbio->per_bio.arrived -= msecs_to_jiffies(age_ms);
}

int fixture_message(struct fixture *fx, const char *text)
{
	unsigned int argc;
	char **argv = split_words(fx->test, text, &argc);

	fx->reply[0] = '\0';
	return dnvme_message(&fx->ti, argc, argv, fx->reply, sizeof(fx->reply));
}

int fixture_send(struct fixture *fx, const char *text)
{
	int r;

	fixture_trace(fx, "%s", text);
	r = fixture_message(fx, text);
	if (r < 0)
		fixture_trace_error(fx, r);
	return r;
}

const char *fixture_status(struct fixture *fx)
{
	dnvme_status(&fx->ti, STATUSTYPE_INFO, 0, fx->reply, sizeof(fx->reply));
	return fx->reply;
}

void fixture_flush_release(struct fixture *fx)
{
	flush_work(&fixture_target(fx)->release_work);
}

void fixture_suspend(struct fixture *fx, bool noflush)
{
	fixture_trace(fx, noflush ? "suspend(noflush)" : "suspend");
	if (noflush)
		set_bit(DMF_NOFLUSH_SUSPENDING, &fx->md.flags);
	fx->ti.type->presuspend(&fx->ti);
}

void fixture_interrupt_suspend(struct fixture *fx)
{
	fixture_trace(fx, "interrupted");
	clear_bit(DMF_NOFLUSH_SUSPENDING, &fx->md.flags);
}

void fixture_resume(struct fixture *fx)
{
	struct test_bio *tbio;
	struct bio *bio;

	fixture_trace(fx, "resume");
	clear_bit(DMF_NOFLUSH_SUSPENDING, &fx->md.flags);
	fx->ti.type->resume(&fx->ti);
	while ((bio = bio_list_pop(&fx->pushed_back))) {
		tbio = bio->bi_private;
		dnvme_prepare_clone(fx, tbio->number, bio->bi_opf);
		dnvme_map_clone(tbio);
	}
}

/* ---- The lower disk ------------------------------------------------------ */

static void dnvme_queue_probe(struct fixture *fx, struct bio *bio)
{
	unsigned long flags;
	bool refused;

	spin_lock_irqsave(&fx->trace_lock, flags);
	refused = fx->refusing_probes;
	if (!refused)
		bio_list_add(&fx->probes, bio);
	spin_unlock_irqrestore(&fx->trace_lock, flags);
	if (refused)
		bio_io_error(bio);
}

static void dnvme_lower_submit_bio(struct bio *bio)
{
	struct fixture *fx = bio->bi_bdev->bd_disk->private_data;
	struct test_bio *tbio = bio->bi_private;

	if (bio->bi_end_io != dnvme_clone_end_by_target)
		return dnvme_queue_probe(fx, bio);
	dnvme_trace_bio(tbio, "S", "");
	if (fx->on_submit)
		fx->on_submit(fx, tbio->number);
}

static const struct block_device_operations lower_fops = {
	.owner = THIS_MODULE,
	.submit_bio = dnvme_lower_submit_bio,
};

void fixture_complete(struct fixture *fx, unsigned int number, blk_status_t status)
{
	struct test_bio *tbio = &fx->tbio[number - 1];
	unsigned long flags;

	spin_lock_irqsave(&fx->completion_lock, flags);
	if (status)
		dnvme_trace_bio(tbio, "E", "");
	dnvme_clone_endio(tbio, status);
	spin_unlock_irqrestore(&fx->completion_lock, flags);
}

void fixture_trace_receipt(struct fixture *fx, bool drained)
{
	unsigned long flags;

	spin_lock_irqsave(&fx->completion_lock, flags);
	fixture_trace(fx, drained ? "R" : "U");
	spin_unlock_irqrestore(&fx->completion_lock, flags);
}

static struct bio *dnvme_take_probe(struct fixture *fx)
{
	unsigned long flags;
	struct bio *bio;

	spin_lock_irqsave(&fx->trace_lock, flags);
	bio = bio_list_pop(&fx->probes);
	spin_unlock_irqrestore(&fx->trace_lock, flags);
	return bio;
}

unsigned int fixture_probes(struct fixture *fx)
{
	unsigned long flags;
	unsigned int probes;

	spin_lock_irqsave(&fx->trace_lock, flags);
	probes = bio_list_size(&fx->probes);
	spin_unlock_irqrestore(&fx->trace_lock, flags);
	return probes;
}

void fixture_complete_probe(struct fixture *fx, blk_status_t status)
{
	struct bio *bio = dnvme_take_probe(fx);

	KUNIT_ASSERT_NOT_NULL(fx->test, bio);
	fixture_trace(fx, status ? "P E" : "P C");
	bio->bi_status = status;
	bio_endio(bio);
}

static struct gendisk *dnvme_new_disk(struct kunit *test)
{
	struct queue_limits limits = {
		.features = BLK_FEAT_WRITE_CACHE | BLK_FEAT_FUA,
		.max_hw_discard_sectors = LEG_SECTORS,
	};
	struct gendisk *disk = blk_alloc_disk(&limits, NUMA_NO_NODE);

	KUNIT_ASSERT_FALSE(test, IS_ERR(disk));
	disk->fops = &lower_fops;
	disk->flags |= GENHD_FL_NO_PART;
	return disk;
}

static void dnvme_free_disk(void *disk)
{
	put_disk(disk);
}

static void dnvme_remove_disk(void *disk)
{
	del_gendisk(disk);
}

static void dnvme_create_disks(struct fixture *fx)
{
	struct kunit *test = fx->test;

	fx->upper = dnvme_new_disk(test);
	KUNIT_ASSERT_EQ(test, kunit_add_action_or_reset(test, dnvme_free_disk, fx->upper), 0);
	fx->lower = dnvme_new_disk(test);
	KUNIT_ASSERT_EQ(test, kunit_add_action_or_reset(test, dnvme_free_disk, fx->lower), 0);
	fx->lower->private_data = fx;
	strscpy(fx->lower->disk_name, "dnvme-fixture", DISK_NAME_LEN);
	set_capacity(fx->lower, DNVME_LEGS_MAX * LEG_SECTORS);
	KUNIT_ASSERT_EQ(test, add_disk(fx->lower), 0);
	KUNIT_ASSERT_EQ(test, kunit_add_action_or_reset(test, dnvme_remove_disk, fx->lower), 0);
}

/* ---- The target ---------------------------------------------------------- */

static void dnvme_init_dm_core(struct fixture *fx)
{
	strscpy(fx->md.name, "fixture", sizeof(fx->md.name));
	fx->md.disk = fx->upper;
	fx->md.numa_node_id = NUMA_NO_NODE;
	mutex_init(&fx->md.table_devices_lock);
	INIT_LIST_HEAD(&fx->md.table_devices);

	fx->table.md = &fx->md;
	fx->table.mode = BLK_OPEN_READ | BLK_OPEN_WRITE;
	INIT_LIST_HEAD(&fx->table.devices);
	init_rwsem(&fx->table.devices_lock);
}

static void dnvme_format_table(struct fixture *fx, char *line, unsigned int nr_legs,
			       const char *opts)
{
	unsigned int i, nr_words;
	char **words = split_words(fx->test, opts, &nr_words);
	char dev[16];

	format_dev_t(dev, disk_devt(fx->lower));
	line_add(line, "1 %u %u", BLOCK_SECTORS, nr_legs);
	for (i = 0; i < nr_legs; i++)
		line_add(line, " %s %u", dev, i * LEG_SECTORS);
	line_add(line, " %u", nr_words);
	for (i = 0; i < nr_words; i++)
		line_add(line, " %s", strcmp(words[i], "DEV") ? words[i] : dev);
}

static void dnvme_create_target(struct fixture *fx, unsigned int nr_legs, const char *opts)
{
	char *line = kunit_kzalloc(fx->test, LINE_MAX_LEN, GFP_KERNEL);
	unsigned int argc;
	char **argv;

	KUNIT_ASSERT_NOT_NULL(fx->test, line);
	dnvme_format_table(fx, line, nr_legs, opts);
	argv = split_words(fx->test, line, &argc);
	fx->ti = (struct dm_target){
		.type = &dnvme_target,
		.table = &fx->table,
		.len = LEG_SECTORS * max(nr_legs, 1U),
	};
	KUNIT_ASSERT_EQ_MSG(fx->test, fx->ti.type->ctr(&fx->ti, argc, argv), 0,
			    "%s: %s", line, fx->ti.error);
	fx->ti.type->resume(&fx->ti);
}

static void dnvme_refuse_probes(struct fixture *fx, bool refuse)
{
	unsigned long flags;
	struct bio *bio;

	spin_lock_irqsave(&fx->trace_lock, flags);
	fx->refusing_probes = refuse;
	spin_unlock_irqrestore(&fx->trace_lock, flags);
	while (refuse && (bio = dnvme_take_probe(fx)))
		bio_io_error(bio);
}

static void dnvme_destroy_target(struct fixture *fx)
{
	if (!fx->ti.private)
		return;
	fx->ti.type->presuspend(&fx->ti);
	dnvme_refuse_probes(fx, true);
	fx->ti.type->postsuspend(&fx->ti);
	dnvme_refuse_probes(fx, false);
	fx->ti.type->dtr(&fx->ti);
	fx->ti.private = NULL;
}

void fixture_reload(struct fixture *fx, unsigned int nr_legs, const char *opts)
{
	fixture_trace(fx, "reload");
	dnvme_destroy_target(fx);
	dnvme_create_target(fx, nr_legs, opts);
}

static void dnvme_destroy_fixture(void *data)
{
	struct fixture *fx = data;
	unsigned int i;

	dnvme_destroy_target(fx);
	for (i = 0; i < FIXTURE_BIOS; i++)
		bio_uninit(&fx->tbio[i].tio.clone);
}

struct fixture *fixture_create(struct kunit *test, unsigned int nr_legs, const char *opts)
{
	struct fixture *fx = kunit_kzalloc(test, sizeof(*fx), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, fx);
	fx->test = test;
	spin_lock_init(&fx->completion_lock);
	spin_lock_init(&fx->trace_lock);
	bio_list_init(&fx->pushed_back);
	bio_list_init(&fx->probes);
	dnvme_create_disks(fx);
	dnvme_init_dm_core(fx);
	KUNIT_ASSERT_EQ(test, kunit_add_action_or_reset(test, dnvme_destroy_fixture, fx), 0);
	dnvme_create_target(fx, nr_legs, opts);
	return fx;
}
