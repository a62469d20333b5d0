// SPDX-License-Identifier: GPL-2.0-only

#include <linux/highmem.h>
#include <linux/mempool.h>
#include <linux/slab.h>

#include "blocks.h"

#define DNVME_METADATA_RESERVE 16

static_assert(sizeof(struct dnvme_member_map) == DNVME_MEMBER_BLOCK);
static_assert(sizeof(struct dnvme_member_cell_map) == DNVME_MEMBER_BLOCK);
static_assert(sizeof(struct dnvme_member_table) == DNVME_MEMBER_BLOCK);
static_assert(sizeof(struct dnvme_block) * DNVME_MEMBER_EXTENT_BLOCKS <= DNVME_MEMBER_BLOCK);
static_assert(DNVME_MEMBER_EXTENT_BLOCKS <= BIO_MAX_VECS);

static struct kmem_cache *dnvme_block_cache;
static mempool_t dnvme_metadata_pool;
static struct bio_set dnvme_member_bios;

/* The reserve suffices for one buffer, so only the holder of the mutex may wait for it. */
static mempool_t dnvme_buffer_pool;
static DEFINE_MUTEX(dnvme_buffer_mutex);

int dnvme_blocks_init(void)
{
	dnvme_block_cache = kmem_cache_create("dnvme_block", DNVME_MEMBER_BLOCK, DNVME_MEMBER_BLOCK,
					      0, NULL);
	if (dnvme_block_cache &&
	    !mempool_init_slab_pool(&dnvme_buffer_pool, DNVME_MEMBER_EXTENT_BLOCKS + 1,
				    dnvme_block_cache) &&
	    !mempool_init_slab_pool(&dnvme_metadata_pool, DNVME_METADATA_RESERVE,
				    dnvme_block_cache) &&
	    !bioset_init(&dnvme_member_bios, DNVME_METADATA_RESERVE, 0, BIOSET_NEED_BVECS))
		return 0;
	dnvme_blocks_exit();
	return -ENOMEM;
}

void dnvme_blocks_exit(void)
{
	bioset_exit(&dnvme_member_bios);
	mempool_exit(&dnvme_metadata_pool);
	mempool_exit(&dnvme_buffer_pool);
	kmem_cache_destroy(dnvme_block_cache);
}

/* ---- Memory -------------------------------------------------------------- */

void *dnvme_block_alloc(gfp_t gfp)
{
	return kmem_cache_alloc(dnvme_block_cache, gfp | __GFP_NOWARN);
}

void dnvme_block_free(void *data)
{
	kmem_cache_free(dnvme_block_cache, data);
}

void *dnvme_metadata_alloc(void)
{
	return mempool_alloc(&dnvme_metadata_pool, GFP_NOIO);
}

void dnvme_metadata_free(void *data)
{
	mempool_free(data, &dnvme_metadata_pool);
}

static void *dnvme_buffer_memory(bool may_wait)
{
	if (may_wait)
		return mempool_alloc(&dnvme_buffer_pool, GFP_NOIO);
	return dnvme_block_alloc(GFP_NOWAIT);
}

static bool dnvme_buffer_fill(struct dnvme_buffer *buffer, unsigned int count, bool may_wait)
{
	buffer->count = 0;
	buffer->block = count <= DNVME_INLINE_BLOCKS ? buffer->few : dnvme_buffer_memory(may_wait);
	while (buffer->block && buffer->count < count) {
		void *data = dnvme_buffer_memory(may_wait);

		if (!data)
			break;
		buffer->block[buffer->count++] = (struct dnvme_block){ .data = data };
	}
	if (likely(buffer->count == count))
		return true;
	dnvme_buffer_free(buffer);
	return false;
}

bool dnvme_buffer_try_alloc(struct dnvme_buffer *buffer, unsigned int count)
{
	return dnvme_buffer_fill(buffer, count, false);
}

void dnvme_buffer_alloc(struct dnvme_buffer *buffer, unsigned int count)
{
	if (dnvme_buffer_fill(buffer, count, false))
		return;
	mutex_lock(&dnvme_buffer_mutex);
	dnvme_buffer_fill(buffer, count, true);
	mutex_unlock(&dnvme_buffer_mutex);
}

void dnvme_buffer_free(struct dnvme_buffer *buffer)
{
	while (buffer->count)
		mempool_free(buffer->block[--buffer->count].data, &dnvme_buffer_pool);
	if (buffer->block != buffer->few)
		mempool_free(buffer->block, &dnvme_buffer_pool);
	buffer->block = NULL;
}

/* ---- Checksums of metadata ----------------------------------------------- */

static u32 dnvme_sector_crc(const struct dnvme_member *m, const void *sector, sector_t position)
{
	__le64 address = cpu_to_le64(position);

	return crc32c(crc32c(m->seed, &address, sizeof(address)), sector,
		      SECTOR_SIZE - sizeof(__le32));
}

#define DNVME_SEAL_OFFSET (SECTOR_SIZE - sizeof(struct dnvme_member_seal))

void dnvme_seal_block(const struct dnvme_member *m, void *data, sector_t position)
{
	unsigned int i;

	for (i = 0; i < DNVME_BLOCK_SECTORS; i++, data += SECTOR_SIZE) {
		struct dnvme_member_seal *seal = data + DNVME_SEAL_OFFSET;

		seal->generation = cpu_to_le64(atomic64_read(&m->generation));
		seal->crc = cpu_to_le32(dnvme_sector_crc(m, data, position + i));
	}
}

/* The generation is never 0, so a sector of zeroes is not sealed. */
bool dnvme_sector_is_sealed(const struct dnvme_member *m, const void *sector, sector_t position)
{
	const struct dnvme_member_seal *seal = sector + DNVME_SEAL_OFFSET;

	return seal->generation && le32_to_cpu(seal->crc) == dnvme_sector_crc(m, sector, position);
}

/* ---- The pages of a bio -------------------------------------------------- */

/* The next part of @bio, of at most @bytes and within one page. */
static struct bio_vec dnvme_bio_next(struct bio *bio, struct bvec_iter *iter, unsigned int bytes)
{
	struct bio_vec vec = bio_iter_iovec(bio, *iter);

	vec.bv_len = min(vec.bv_len, bytes);
	bio_advance_iter_single(bio, iter, vec.bv_len);
	return vec;
}

void dnvme_bio_fetch(struct bio *bio, struct bvec_iter *iter, void *data, unsigned int bytes)
{
	while (bytes) {
		struct bio_vec vec = dnvme_bio_next(bio, iter, bytes);

		if (vec.bv_len == PAGE_SIZE) {
			void *page = bvec_kmap_local(&vec);

			copy_page(data, page);
			kunmap_local(page);
		} else {
			memcpy_from_bvec(data, &vec);
		}
		data += vec.bv_len;
		bytes -= vec.bv_len;
	}
}

void dnvme_bio_fill(struct bio *bio, struct bvec_iter *iter, const void *data, unsigned int bytes)
{
	while (bytes) {
		struct bio_vec vec = dnvme_bio_next(bio, iter, bytes);

		if (data) {
			memcpy_to_bvec(&vec, data);
			data += vec.bv_len;
		} else {
			memzero_bvec(&vec);
		}
		bytes -= vec.bv_len;
	}
}

u32 dnvme_bio_crc(struct bio *bio, struct bvec_iter *iter)
{
	unsigned int bytes = DNVME_MEMBER_BLOCK;
	u32 crc = ~0U;

	while (bytes) {
		struct bio_vec vec = dnvme_bio_next(bio, iter, bytes);
		void *data = bvec_kmap_local(&vec);

		crc = crc32c(crc, data, vec.bv_len);
		kunmap_local(data);
		bytes -= vec.bv_len;
	}
	return crc;
}

bool dnvme_bio_is_zero(struct bio *bio, struct bvec_iter start)
{
	struct bvec_iter iter;
	struct bio_vec vec;
	bool is_zero = true;

	__bio_for_each_segment(vec, bio, iter, start) {
		void *data;

		if (vec.bv_page == ZERO_PAGE(0))
			continue;
		data = bvec_kmap_local(&vec);
		is_zero = !memchr_inv(data, 0, vec.bv_len);
		kunmap_local(data);
		if (!is_zero)
			break;
	}
	return is_zero;
}

/* ---- I/O ----------------------------------------------------------------- */

struct bio *dnvme_member_bio(const struct dnvme_member *m, blk_opf_t opf, sector_t position,
			     unsigned int count, gfp_t gfp)
{
	struct bio *bio = bio_alloc_bioset(m->dev->bdev, count, opf, gfp, &dnvme_member_bios);

	if (likely(bio))
		bio->bi_iter.bi_sector = m->offset + position;
	return bio;
}

void dnvme_batch_init(struct dnvme_batch *batch)
{
	atomic_set(&batch->pending, 1);
	batch->status = BLK_STS_OK;
	init_completion(&batch->done);
}

static void dnvme_batch_endio(struct bio *bio)
{
	struct dnvme_batch *batch = bio->bi_private;

	if (bio->bi_status)
		WRITE_ONCE(batch->status, bio->bi_status);
	bio_put(bio);
	if (atomic_dec_and_test(&batch->pending))
		complete(&batch->done);
}

static void dnvme_batch_write_endio(struct bio *bio)
{
	dnvme_metadata_free(bvec_virt(bio_first_bvec_all(bio)));
	dnvme_batch_endio(bio);
}

static void dnvme_batch_submit(struct dnvme_batch *batch, struct bio *bio, bio_end_io_t *end_io)
{
	bio->bi_private = batch;
	bio->bi_end_io = end_io;
	atomic_inc(&batch->pending);
	submit_bio_noacct(bio);
}

/* The task sleeps as an idle one, because the disk may hang. */
blk_status_t dnvme_batch_wait(struct dnvme_batch *batch)
{
	if (!atomic_dec_and_test(&batch->pending))
		wait_for_completion_state(&batch->done, TASK_IDLE);
	return batch->status;
}

void dnvme_batch_read(const struct dnvme_member *m, struct dnvme_batch *batch, sector_t position,
		      void *data)
{
	struct bio *bio = dnvme_member_bio(m, REQ_OP_READ, position, 1, GFP_NOIO);

	dnvme_bio_add_block(bio, data);
	dnvme_batch_submit(batch, bio, dnvme_batch_endio);
}

void dnvme_batch_write(const struct dnvme_member *m, struct dnvme_batch *batch, sector_t position,
		       void *data)
{
	struct bio *bio = dnvme_member_bio(m, DNVME_MEMBER_WRITE, position, 1, GFP_NOIO);

	dnvme_bio_add_block(bio, data);
	dnvme_batch_submit(batch, bio, dnvme_batch_write_endio);
}

blk_status_t dnvme_blocks_io(const struct dnvme_member *m, blk_opf_t opf, sector_t position,
			     const struct dnvme_block *block, unsigned int count)
{
	struct bio *bio = dnvme_member_bio(m, opf, position, count, GFP_NOIO);
	struct dnvme_batch batch;
	unsigned int i;

	for (i = 0; i < count; i++)
		dnvme_bio_add_block(bio, block[i].data);
	dnvme_batch_init(&batch);
	dnvme_batch_submit(&batch, bio, dnvme_batch_endio);
	return dnvme_batch_wait(&batch);
}

/*
 * Some drivers report a bad sector as a general error. An extent is on one disk,
 * so that disk works if it can read either end of the extent.
 */
bool dnvme_is_block_error(const struct dnvme_member *m, blk_status_t status, sector_t position,
			  void *scratch)
{
	sector_t first = round_down(position, DNVME_EXTENT_SECTORS);
	struct dnvme_block block = { .data = scratch };

	if (status != BLK_STS_IOERR)
		return dnvme_is_medium_error(status);
	return !dnvme_blocks_io(m, REQ_OP_READ, first, &block, 1) ||
	       !dnvme_blocks_io(m, REQ_OP_READ, first + DNVME_EXTENT_SECTORS - DNVME_BLOCK_SECTORS,
				&block, 1);
}
