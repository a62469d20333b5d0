/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The configfs interface, /sys/kernel/config/nvme_mpath_ext. See
 * Documentation/ABI/testing/configfs-nvme-mpath-ext.
 */
#ifndef NVME_MPATH_EXT_CONFIG_H
#define NVME_MPATH_EXT_CONFIG_H

#include <linux/configfs.h>
#include <linux/string.h>

#include "head.h"

int mp_config_register(void);
void mp_config_unregister(void);

/* The type of a head's "paths" directory. */
extern const struct config_item_type mp_config_paths_type;

/* The configfs directory of a head. head is constant; configfs protects the groups. */
struct mp_config_head {
	struct config_group group;
	struct config_group paths;
	struct mp_head *head;
};

/*
 * Copies a written value without its newline. Returns the length, or -EINVAL if the value is
 * too long or contains a NUL.
 */
static inline ssize_t mp_config_text(const char *page, size_t count, char *text, size_t size)
{
	size_t len = count && page[count - 1] == '\n' ? count - 1 : count;

	if (len >= size || memchr(page, '\0', len))
		return -EINVAL;
	memcpy(text, page, len);
	text[len] = '\0';
	return len;
}

static inline int mp_config_identity(const char *page, size_t count, struct mp_identity *identity)
{
	char text[MP_ID_TEXT_LEN];

	if (mp_config_text(page, count, text, sizeof(text)) < 0)
		return -EINVAL;
	return mp_identity_parse(text, identity);
}

#endif /* NVME_MPATH_EXT_CONFIG_H */
