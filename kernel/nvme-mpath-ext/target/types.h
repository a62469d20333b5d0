/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Where a member of a structure is, by type information in the BPF Type Format
 * (Documentation/bpf/btf.rst of Linux). The kernel has a reader of its own, but
 * lets no module look up a name. Pure: knows no file and allocates nothing.
 */
#ifndef NVMET_MPATH_EXT_TYPES_H
#define NVMET_MPATH_EXT_TYPES_H

#include <linux/types.h>

/**
 * struct types - a view of BTF that was found to be well-formed
 * @first: the record of the first type
 * @end: behind the last one
 * @strings: its own names; the last byte is zero
 * @strings_from: the number by which the first byte of @strings is referred to
 * @strings_size: in bytes
 * @base: what this adds to, as a module's types do to the kernel's; or NULL
 */
struct types {
	const void *first;
	const void *end;
	const char *strings;
	u32 strings_from;
	u32 strings_size;
	const struct types *base;
};

/**
 * types_parse() - check BTF and make a view of it
 * @types: the view; of use as long as @data and @base are
 * @data: any bytes, aligned to 4
 * @size: how many
 * @base: what they add to, or NULL
 *
 * Return: 0, or -EINVAL if they are no BTF of this byte order, are cut off, or have
 * a kind of type that is not known here.
 */
int types_parse(struct types *types, const void *data, size_t size, const struct types *base);

/**
 * types_offset() - find a member of a structure
 * @types: searched first, and then its base
 * @structure: the name, without "struct"
 * @member: the name of one of its own members, not of one in a nameless union
 *
 * Return: the offset in bytes, or -ENOENT if there is none such or it is a bit field.
 */
int types_offset(const struct types *types, const char *structure, const char *member);

#endif /* NVMET_MPATH_EXT_TYPES_H */
