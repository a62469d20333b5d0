/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The identity of a namespace or logical unit: 16 bytes (NGUID, NAA, UUID) or 8 bytes (EUI-64,
 * NAA).
 */
#ifndef NVME_MPATH_EXT_IDENTITY_H
#define NVME_MPATH_EXT_IDENTITY_H

#include <linux/types.h>

struct block_device;

#define MP_ID_TEXT_LEN 40	/* including the terminating NUL */

struct mp_identity {
	unsigned int len;	/* 16, 8, or 0 for no identity */
	u8 id[16];
};

/* An empty string means no identity. Returns 0 or -EINVAL. */
int mp_identity_parse(const char *text, struct mp_identity *identity);

/* Returns @text, which is empty if there is no identity. */
const char *mp_identity_format(const struct mp_identity *identity, char text[MP_ID_TEXT_LEN]);

bool mp_identity_same(const struct mp_identity *a, const struct mp_identity *b);

/* Reads the identity from the device. Sets len to 0 if the device reports none. */
void mp_identity_read(struct block_device *bdev, struct mp_identity *identity);

#endif /* NVME_MPATH_EXT_IDENTITY_H */
