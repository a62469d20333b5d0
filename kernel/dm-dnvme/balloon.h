/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The target dnvme-balloon, which takes blocks from a thin pool by writing zeroes
 * to a thin device, and gives them back by discarding them. The target
 * dnvme-bypass leads these zeroes past dm-crypt.
 *
 * Documentation/internals/space.md explains their purpose.
 */
#ifndef DNVME_BALLOON_H
#define DNVME_BALLOON_H

/* Registers both targets. Returns 0 or a negative errno. */
int dnvme_balloon_init(void);
void dnvme_balloon_exit(void);

#endif /* DNVME_BALLOON_H */
