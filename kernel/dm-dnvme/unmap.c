// SPDX-License-Identifier: GPL-2.0-only

#include <linux/log2.h>
#include <linux/mm.h>
#include <linux/sched/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "thin.h"
#include "unmap.h"

/* Without memory the zeroes are written, so no allocation has to try hard. */
#define DNVME_UNMAP_GFP (GFP_NOIO | __GFP_NORETRY | __GFP_NOWARN)

/* Sectors of a leg's device, from @start up to but excluding @end. */
struct dnvme_range {
	sector_t start;
	sector_t end;
};

/* Large, because with confirm_reads below each read waits for the network. */
struct dnvme_read_buffer {
	unsigned int nr_pages;
	struct page *pages[BIO_MAX_VECS];
	struct bio_vec vecs[BIO_MAX_VECS];
};

bool dnvme_is_zero_write(struct bio *bio)
{
	struct bvec_iter iter;
	struct bio_vec vec;

	if (bio_op(bio) != REQ_OP_WRITE || !bio_sectors(bio) ||
	    (bio->bi_opf & (REQ_NOWAIT | REQ_POLLED | REQ_INTEGRITY)))
		return false;
	bio_for_each_segment(vec, bio, iter)
		if (vec.bv_page != ZERO_PAGE(0))
			return false;
	return true;
}

/* Shrinks @range to the blocks that a discard can unmap. Returns false if there is none. */
static bool dnvme_whole_blocks(const struct dnvme_leg *leg, struct dnvme_range *range)
{
	struct block_device *bdev = leg->dev->bdev;
	sector_t block = bdev_discard_granularity(bdev) >> SECTOR_SHIFT;

	if (!bdev_max_discard_sectors(bdev) || !is_power_of_2(block))
		return false;
	range->start = round_up(range->start, block);
	range->end = round_down(range->end, block);
	return range->start < range->end;
}

static struct dnvme_range dnvme_range_of(const struct bio *bio)
{
	return (struct dnvme_range){ bio->bi_iter.bi_sector, bio_end_sector(bio) };
}

void dnvme_unmap_trim(const struct dnvme_leg *leg, struct bio *bio)
{
	struct dnvme_range blocks = dnvme_range_of(bio);
	sector_t start = blocks.start;

	if (!dnvme_whole_blocks(leg, &blocks))
		return;
	dm_accept_partial_bio(bio, (blocks.start > start ? blocks.start : blocks.end) - start);
}

void dnvme_unmap_queue(struct dnvme_leg *leg, struct bio *bio)
{
	unsigned long flags;

	spin_lock_irqsave(&leg->dnvme->lock, flags);
	bio_list_add(&leg->zero_writes, bio);
	queue_work(dnvme_thin_wq, &leg->unmap_work);
	spin_unlock_irqrestore(&leg->dnvme->lock, flags);
}

/* Reads as much of @range as fits into @buffer, and advances the start of @range. */
static bool dnvme_next_reads_zero(struct block_device *bdev, struct dnvme_range *range,
				  struct dnvme_read_buffer *buffer)
{
	unsigned int i, nr = 0;
	struct bio bio;
	bool zero;

	bio_init(&bio, bdev, buffer->vecs, buffer->nr_pages, REQ_OP_READ);
	bio.bi_iter.bi_sector = range->start;
	while (nr < buffer->nr_pages && range->start < range->end) {
		sector_t sectors = min_t(sector_t, PAGE_SECTORS, range->end - range->start);

		__bio_add_page(&bio, buffer->pages[nr++], to_bytes(sectors), 0);
		range->start += sectors;
	}
	zero = !submit_bio_wait(&bio);
	for (i = 0; i < nr && zero; i++)
		zero = !memchr_inv(page_address(buffer->pages[i]), 0, buffer->vecs[i].bv_len);
	bio_uninit(&bio);
	return zero;
}

/* Also false if memory is short or a read fails. */
static bool dnvme_reads_zero(struct block_device *bdev, struct dnvme_range range)
{
	unsigned int wanted = min_t(sector_t, BIO_MAX_VECS,
				    DIV_ROUND_UP_ULL(range.end - range.start, PAGE_SECTORS));
	struct dnvme_read_buffer *buffer = kmalloc(sizeof(*buffer), DNVME_UNMAP_GFP);
	bool zero;

	if (!buffer)
		return false;
	for (buffer->nr_pages = 0; buffer->nr_pages < wanted; buffer->nr_pages++) {
		buffer->pages[buffer->nr_pages] = alloc_page(DNVME_UNMAP_GFP);
		if (!buffer->pages[buffer->nr_pages])
			break;
	}
	zero = buffer->nr_pages;
	while (zero && range.start < range.end)
		zero = dnvme_next_reads_zero(bdev, &range, buffer);
	while (buffer->nr_pages--)
		__free_page(buffer->pages[buffer->nr_pages]);
	kfree(buffer);
	return zero;
}

/* Returns whether @blocks durably read as zeroes. */
static bool dnvme_unmap_blocks(struct block_device *bdev, struct dnvme_range blocks)
{
	return !blkdev_issue_discard(bdev, blocks.start, blocks.end - blocks.start, GFP_NOIO) &&
	       !blkdev_issue_flush(bdev) && dnvme_reads_zero(bdev, blocks);
}

/* Moves the first bios of @queue that follow each other on the device to @run. */
static struct dnvme_range dnvme_take_run(struct bio_list *queue, struct bio_list *run)
{
	struct dnvme_range range = dnvme_range_of(bio_list_peek(queue));

	do {
		range.end = bio_end_sector(bio_list_peek(queue));
		bio_list_add(run, bio_list_pop(queue));
	} while (!bio_list_empty(queue) && bio_list_peek(queue)->bi_iter.bi_sector == range.end);
	return range;
}

static void dnvme_unmap_run(struct dnvme_leg *leg, struct bio_list *queue)
{
	struct bio_list run = BIO_EMPTY_LIST;
	struct dnvme_range blocks = dnvme_take_run(queue, &run);
	bool unmapped;
	struct bio *bio;

	unmapped = dnvme_whole_blocks(leg, &blocks) && dnvme_unmap_blocks(leg->dev->bdev, blocks);
	while ((bio = bio_list_pop(&run))) {
		if (unmapped && bio->bi_iter.bi_sector >= blocks.start &&
		    bio_end_sector(bio) <= blocks.end) {
			dnvme_bio_io(bio)->thin.needs_flush = false;
			bio_endio(bio);
		} else {
			submit_bio_noacct(bio);
		}
	}
}

static void dnvme_unmap_work(struct work_struct *work)
{
	struct dnvme_leg *leg = container_of(work, struct dnvme_leg, unmap_work);
	unsigned int noio = memalloc_noio_save();
	struct bio_list queue;

	spin_lock_irq(&leg->dnvme->lock);
	queue = leg->zero_writes;
	bio_list_init(&leg->zero_writes);
	spin_unlock_irq(&leg->dnvme->lock);

	while (!bio_list_empty(&queue)) {
		dnvme_unmap_run(leg, &queue);
		cond_resched();
	}
	memalloc_noio_restore(noio);
}

void dnvme_unmap_init_leg(struct dnvme_leg *leg)
{
	bio_list_init(&leg->zero_writes);
	INIT_WORK(&leg->unmap_work, dnvme_unmap_work);
}

void dnvme_unmap_exit_leg(struct dnvme_leg *leg)
{
	cancel_work_sync(&leg->unmap_work);
}
