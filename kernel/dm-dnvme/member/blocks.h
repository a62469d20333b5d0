/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Blocks in private memory: their allocation, their checksums and their I/O.
 */
#ifndef DNVME_MEMBER_BLOCKS_H
#define DNVME_MEMBER_BLOCKS_H

#include <linux/completion.h>
#include <linux/crc32c.h>

#include "member.h"

#define DNVME_INLINE_BLOCKS 4

struct dnvme_block {
	void *data;
	u32 crc;		/* dnvme_crc() that the data has, or must have */
	u8 verdict;		/* enum dnvme_member_verdict */
	bool is_new;		/* it is written, and @crc and @state must be stored */
	u8 state;		/* DNVME_MEMBER_STATE_* */
};

/* Up to one extent. */
struct dnvme_buffer {
	unsigned int count;	/* 0: not allocated */
	struct dnvme_block *block;
	struct dnvme_block few[DNVME_INLINE_BLOCKS];
};

/* Bios that one task submits and then waits for. */
struct dnvme_batch {
	atomic_t pending;
	blk_status_t status;	/* of any bio that has failed */
	struct completion done;
};

int dnvme_blocks_init(void);
void dnvme_blocks_exit(void);

/* One block without a reserve. Returns NULL if there is no memory. */
void *dnvme_block_alloc(gfp_t gfp);
void dnvme_block_free(void *data);

/* One block from a reserve. May sleep. Submit its bio before allocating the next one. */
void *dnvme_metadata_alloc(void);
void dnvme_metadata_free(void *data);

/* Does not sleep. Returns false if there is no memory. */
bool dnvme_buffer_try_alloc(struct dnvme_buffer *buffer, unsigned int count);
/* May sleep. The caller must own no other buffer, and no lock. */
void dnvme_buffer_alloc(struct dnvme_buffer *buffer, unsigned int count);
void dnvme_buffer_free(struct dnvme_buffer *buffer);

static inline u32 dnvme_crc(const void *data)
{
	return crc32c(~0U, data, DNVME_MEMBER_BLOCK);
}

/* Make @block new, with the data that it has. A sparse member does not keep zeroes. */
static inline void dnvme_block_renew(const struct dnvme_member *m, struct dnvme_block *block)
{
	block->crc = dnvme_crc(block->data);
	block->is_new = true;
	block->state = DNVME_MEMBER_STATE_WRITTEN;
	if (unlikely(block->crc == m->zero_crc) && m->is_sparse &&
	    !memchr_inv(block->data, 0, DNVME_MEMBER_BLOCK))
		block->state = DNVME_MEMBER_STATE_UNWRITTEN;
}

/* A stored checksum is dnvme_crc() XOR this value. */
static inline u32 dnvme_salt(const struct dnvme_member *m, u64 block)
{
	return m->seed ^ upper_32_bits(block * 0x9e3779b97f4a7c15ULL);
}

/* Seal each sector of the metadata block @data, whose place is @position. */
void dnvme_seal_block(const struct dnvme_member *m, void *data, sector_t position);
bool dnvme_sector_is_sealed(const struct dnvme_member *m, const void *sector, sector_t position);

/*
 * Access @bytes of @bio at *@iter, and advance *@iter. dnvme_bio_fill() stores
 * zeroes if @data is NULL. dnvme_bio_crc() covers one block.
 */
void dnvme_bio_fetch(struct bio *bio, struct bvec_iter *iter, void *data, unsigned int bytes);
void dnvme_bio_fill(struct bio *bio, struct bvec_iter *iter, const void *data, unsigned int bytes);
u32 dnvme_bio_crc(struct bio *bio, struct bvec_iter *iter);

bool dnvme_bio_is_zero(struct bio *bio, struct bvec_iter start);

/* Every write is durable when it completes. */
#define DNVME_MEMBER_WRITE (REQ_OP_WRITE | REQ_SYNC | REQ_IDLE | REQ_FUA)

static inline void dnvme_bio_add_block(struct bio *bio, void *data)
{
	__bio_add_page(bio, virt_to_page(data), DNVME_MEMBER_BLOCK, offset_in_page(data));
}

/* An empty bio with room for @count blocks. Returns NULL only if @gfp cannot sleep. */
struct bio *dnvme_member_bio(const struct dnvme_member *m, blk_opf_t opf, sector_t position,
			     unsigned int count, gfp_t gfp);

/* Read or write consecutive blocks, and wait. */
blk_status_t dnvme_blocks_io(const struct dnvme_member *m, blk_opf_t opf, sector_t position,
			     const struct dnvme_block *block, unsigned int count);

void dnvme_batch_init(struct dnvme_batch *batch);
void dnvme_batch_read(const struct dnvme_member *m, struct dnvme_batch *batch, sector_t position,
		      void *data);
/* @data is from dnvme_metadata_alloc(), and is freed after the write. */
void dnvme_batch_write(const struct dnvme_member *m, struct dnvme_batch *batch, sector_t position,
		       void *data);
blk_status_t dnvme_batch_wait(struct dnvme_batch *batch);

/*
 * Whether a read at @position has failed because of its blocks, and not because
 * of the disk. It may sleep, and may overwrite the block @scratch.
 */
bool dnvme_is_block_error(const struct dnvme_member *m, blk_status_t status, sector_t position,
			  void *scratch);

static inline bool dnvme_is_medium_error(blk_status_t status)
{
	return status == BLK_STS_MEDIUM || status == BLK_STS_PROTECTION;
}

#endif /* DNVME_MEMBER_BLOCKS_H */
