/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Looks up the offset of a structure member in BPF Type Format data (see
 * Documentation/bpf/btf.rst in Linux). The kernel has a BTF parser, but does not export lookup
 * by name to modules. This code does no I/O and allocates no memory.
 */
#ifndef NVMET_MPATH_EXT_TYPES_H
#define NVMET_MPATH_EXT_TYPES_H

#include <linux/types.h>

/**
 * struct types - a view of validated BTF data; constant after parsing
 * @first: the first type record
 * @end: the end of the last type record
 * @strings: the string section, which ends with a NUL
 * @strings_from: the string offset that refers to the first byte of @strings
 * @strings_size: size of @strings in bytes
 * @base: the base of split BTF, such as the kernel's BTF for a module; or NULL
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
 * nvmet_mp_btf_parse() - validate BTF data and create a view of it
 * @types: the resulting view, valid as long as @data and @base are
 * @data: untrusted data, aligned to 4 bytes
 * @size: size of @data in bytes
 * @base: the base of split BTF, or NULL
 *
 * Return: 0, or -EINVAL if @data is not BTF in native byte order, is truncated, or contains an
 * unknown kind of type.
 */
int nvmet_mp_btf_parse(struct types *types, const void *data, size_t size,
		       const struct types *base);

/**
 * nvmet_mp_btf_offset() - find the offset of a structure member
 * @types: the view to search; its base is searched afterwards
 * @structure: name of the structure, without "struct"
 * @member: name of a direct member; anonymous unions are not searched
 *
 * Return: the offset in bytes, or -ENOENT if the member does not exist or is a bit field.
 */
int nvmet_mp_btf_offset(const struct types *types, const char *structure, const char *member);

#endif /* NVMET_MPATH_EXT_TYPES_H */
