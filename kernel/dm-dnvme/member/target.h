/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The device-mapper target "dnvme-member", which keeps a checksum for each block.
 * See Documentation/reference/dm-dnvme-member.rst.
 */
#ifndef DNVME_MEMBER_TARGET_H
#define DNVME_MEMBER_TARGET_H

/* Register the target. Returns 0 or a negative errno. */
int dnvme_member_init(void);
void dnvme_member_exit(void);

#endif /* DNVME_MEMBER_TARGET_H */
