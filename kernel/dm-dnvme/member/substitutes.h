/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Data that the next reader gets in place of a damaged block. It is kept only in
 * memory, so the damaged block can still be recovered later. All functions sleep.
 */
#ifndef DNVME_MEMBER_SUBSTITUTES_H
#define DNVME_MEMBER_SUBSTITUTES_H

#include "blocks.h"

/* Keep a copy of @data. Without memory it is dropped, and the next read fails again. */
void dnvme_substitute_add(struct dnvme_member *m, u64 block, const void *data);

/*
 * If each damaged one of the @count blocks from @first on has a substitute, move
 * those into @block and return true. Otherwise change nothing.
 */
bool dnvme_substitutes_take(struct dnvme_member *m, u64 first, struct dnvme_block *block,
			    unsigned int count);

void dnvme_substitutes_clear(struct dnvme_member *m);

static inline bool dnvme_block_is_damaged(const struct dnvme_block *block)
{
	return block->verdict > DNVME_BLOCK_GOOD;
}

#endif /* DNVME_MEMBER_SUBSTITUTES_H */
