/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The option preallocate: map the blocks of a thin leg while it is in use.
 *
 * dm-thin maps a block only for a write. One work item for each leg therefore
 * goes through the leg in batches of blocks, and for each batch
 *
 * 1. enters the leg like a bio, so that a fence waits for the batch;
 * 2. locks the blocks against other writes (thin.h);
 * 3. reads the first page of each block that is not known to be mapped;
 * 4. writes those pages back that hold only zeroes, and flushes.
 *
 * A page with other data is in a mapped block. No step changes what the leg
 * reads as, so a batch can fail or be interrupted anywhere.
 *
 * A pass does not survive a suspend or a pause, and the target stores no
 * progress. User space learns the progress from the status of the thin device.
 */
#ifndef DNVME_PREALLOC_H
#define DNVME_PREALLOC_H

#include "dnvme.h"

/*
 * Start a pass at @sector of @leg, or declare that the first @sectors are
 * mapped and unshared. Both return 0, or -EINVAL or -EBUSY with *@reason set.
 */
int dnvme_prealloc_start(struct dnvme_leg *leg, sector_t sector, const char **reason);
int dnvme_prealloc_finish(struct dnvme_leg *leg, sector_t sectors, const char **reason);

/* The letter of @leg in the status line. The caller holds dnvme->lock. */
char dnvme_prealloc_letter(const struct dnvme_leg *leg);

void dnvme_prealloc_init_leg(struct dnvme_leg *leg);

/*
 * Return to the initial state without waiting for the current batch. The caller
 * holds dnvme->lock.
 */
void dnvme_prealloc_reset(struct dnvme_leg *leg);

/* Wait for the current batch and return to the initial state. May sleep. */
void dnvme_prealloc_stop(struct dnvme_leg *leg);

/* Create the workqueue. Returns 0 or -ENOMEM. */
int dnvme_prealloc_init(void);
void dnvme_prealloc_exit(void);

#endif /* DNVME_PREALLOC_H */
