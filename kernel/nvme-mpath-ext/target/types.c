// SPDX-License-Identifier: GPL-2.0-only

#include <linux/align.h>
#include <linux/bits.h>
#include <linux/errno.h>
#include <linux/kernel.h>
#include <linux/string.h>
#include <uapi/linux/btf.h>

#include "types.h"

/* The bytes that follow the record of a type: once, and for each of its parts. */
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

/* With its tail. Of a known kind. */
static size_t length_of(const struct btf_type *type)
{
	unsigned int kind = BTF_INFO_KIND(type->info);

	return sizeof(*type) + tails[kind].once + tails[kind].each * BTF_INFO_VLEN(type->info);
}

static bool header_fits(const struct btf_header *header, size_t size)
{
	return size >= sizeof(*header) && header->magic == BTF_MAGIC &&
	       header->version == BTF_VERSION && header->hdr_len >= sizeof(*header) &&
	       IS_ALIGNED(header->hdr_len + header->type_off, sizeof(u32)) &&
	       (u64)header->hdr_len + header->type_off + header->type_len <= size &&
	       (u64)header->hdr_len + header->str_off + header->str_len <= size;
}

static bool records_fit(const struct types *types)
{
	const void *at;

	for (at = types->first; at < types->end; at += length_of(at)) {
		const struct btf_type *type = at;
		size_t left = types->end - at;

		if (left < sizeof(*type) || BTF_INFO_KIND(type->info) >= ARRAY_SIZE(tails) ||
		    left < length_of(type))
			return false;
	}
	return true;
}

int types_parse(struct types *types, const void *data, size_t size, const struct types *base)
{
	const struct btf_header *header = data;

	if (!header_fits(header, size))
		return -EINVAL;
	types->first = data + header->hdr_len + header->type_off;
	types->end = types->first + header->type_len;
	types->strings = data + header->hdr_len + header->str_off;
	types->strings_from = base ? base->strings_from + base->strings_size : 0;
	types->strings_size = header->str_len;
	types->base = base;
	if (types->strings_size && types->strings[types->strings_size - 1])
		return -EINVAL;
	return records_fit(types) ? 0 : -EINVAL;
}

static bool is_called(const struct types *types, u32 string, const char *name)
{
	while (string < types->strings_from)
		types = types->base;
	string -= types->strings_from;
	return string < types->strings_size && !strcmp(types->strings + string, name);
}

static int offset_in(const struct types *types, const struct btf_type *type, const char *name)
{
	const struct btf_member *member = (const void *)(type + 1);
	unsigned int i;

	for (i = 0; i < BTF_INFO_VLEN(type->info); i++, member++) {
		if (!is_called(types, member->name_off, name))
			continue;
		if (BTF_MEMBER_BITFIELD_SIZE(member->offset) || member->offset % BITS_PER_BYTE)
			break;
		return member->offset / BITS_PER_BYTE;
	}
	return -ENOENT;
}

int types_offset(const struct types *types, const char *structure, const char *member)
{
	const void *at;

	for (; types; types = types->base) {
		for (at = types->first; at < types->end; at += length_of(at)) {
			const struct btf_type *type = at;

			if (BTF_INFO_KIND(type->info) == BTF_KIND_STRUCT &&
			    is_called(types, type->name_off, structure))
				return offset_in(types, type, member);
		}
	}
	return -ENOENT;
}
