// SPDX-License-Identifier: GPL-2.0-only

#include <linux/align.h>
#include <linux/bits.h>
#include <linux/errno.h>
#include <linux/kernel.h>
#include <linux/string.h>
#include <uapi/linux/btf.h>

#include "types.h"

/* The size of the data after a type record: a fixed part, and a part for each of its vlen items. */
static const struct {
	u8 once;
	u8 each;
} tails[BTF_KIND_ENUM64 + 1] = {
	[BTF_KIND_INT] = { .once = sizeof(u32) },
	[BTF_KIND_ARRAY] = { .once = sizeof(struct btf_array) },
	[BTF_KIND_STRUCT] = { .each = sizeof(struct btf_member) },
	[BTF_KIND_UNION] = { .each = sizeof(struct btf_member) },
	[BTF_KIND_ENUM] = { .each = sizeof(struct btf_enum) },
	[BTF_KIND_FUNC_PROTO] = { .each = sizeof(struct btf_param) },
	[BTF_KIND_VAR] = { .once = sizeof(struct btf_var) },
	[BTF_KIND_DATASEC] = { .each = sizeof(struct btf_var_secinfo) },
	[BTF_KIND_DECL_TAG] = { .once = sizeof(struct btf_decl_tag) },
	[BTF_KIND_ENUM64] = { .each = sizeof(struct btf_enum64) },
};

/* Returns the size of a type record with its trailing data. The kind must be known. */
static size_t nvmet_mp_btf_type_size(const struct btf_type *type)
{
	unsigned int kind = BTF_INFO_KIND(type->info);

	return sizeof(*type) + tails[kind].once + tails[kind].each * BTF_INFO_VLEN(type->info);
}

static bool nvmet_mp_btf_header_fits(const struct btf_header *header, size_t size)
{
	return size >= sizeof(*header) && header->magic == BTF_MAGIC &&
	       header->version == BTF_VERSION && header->hdr_len >= sizeof(*header) &&
	       IS_ALIGNED(header->hdr_len + header->type_off, sizeof(u32)) &&
	       (u64)header->hdr_len + header->type_off + header->type_len <= size &&
	       (u64)header->hdr_len + header->str_off + header->str_len <= size;
}

static bool nvmet_mp_btf_records_fit(const struct types *types)
{
	const void *at;

	for (at = types->first; at < types->end; at += nvmet_mp_btf_type_size(at)) {
		const struct btf_type *type = at;
		size_t left = types->end - at;

		if (left < sizeof(*type) || BTF_INFO_KIND(type->info) >= ARRAY_SIZE(tails) ||
		    left < nvmet_mp_btf_type_size(type))
			return false;
	}
	return true;
}

int nvmet_mp_btf_parse(struct types *types, const void *data, size_t size, const struct types *base)
{
	const struct btf_header *header = data;

	if (!nvmet_mp_btf_header_fits(header, size))
		return -EINVAL;
	types->first = data + header->hdr_len + header->type_off;
	types->end = types->first + header->type_len;
	types->strings = data + header->hdr_len + header->str_off;
	types->strings_from = base ? base->strings_from + base->strings_size : 0;
	types->strings_size = header->str_len;
	types->base = base;
	if (types->strings_size && types->strings[types->strings_size - 1])
		return -EINVAL;
	return nvmet_mp_btf_records_fit(types) ? 0 : -EINVAL;
}

static bool nvmet_mp_btf_name_equals(const struct types *types, u32 string, const char *name)
{
	while (string < types->strings_from)
		types = types->base;
	string -= types->strings_from;
	return string < types->strings_size && !strcmp(types->strings + string, name);
}

static int nvmet_mp_btf_member_offset(const struct types *types, const struct btf_type *type,
				      const char *name)
{
	const struct btf_member *member = (const void *)(type + 1);
	unsigned int i;

	for (i = 0; i < BTF_INFO_VLEN(type->info); i++, member++) {
		if (!nvmet_mp_btf_name_equals(types, member->name_off, name))
			continue;
		if (BTF_MEMBER_BITFIELD_SIZE(member->offset) || member->offset % BITS_PER_BYTE)
			break;
		return member->offset / BITS_PER_BYTE;
	}
	return -ENOENT;
}

int nvmet_mp_btf_offset(const struct types *types, const char *structure, const char *member)
{
	const void *at;

	for (; types; types = types->base) {
		for (at = types->first; at < types->end; at += nvmet_mp_btf_type_size(at)) {
			const struct btf_type *type = at;

			if (BTF_INFO_KIND(type->info) == BTF_KIND_STRUCT &&
			    nvmet_mp_btf_name_equals(types, type->name_off, structure))
				return nvmet_mp_btf_member_offset(types, type, member);
		}
	}
	return -ENOENT;
}
