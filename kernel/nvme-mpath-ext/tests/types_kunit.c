// SPDX-License-Identifier: GPL-2.0-only
/*
 * Tests for the target's BTF parser: it finds members, and never reads outside its input, even
 * if the input is corrupt. KASAN checks the latter.
 */

#include <kunit/test.h>
#include <linux/prandom.h>

/* This code is normally part of the other module. */
#include "../target/types.c"

#define ROUNDS 5000
#define INFO(kind, parts) ((kind) << 24 | (parts))
#define WITH_BIT_FIELDS BIT(31)

/* String offsets. The module's strings follow the kernel's. */
#define KERNEL_NAMES "\0list\0next\0prev"
#define MODULE_NAMES "req\0flag\0odd"
enum { LIST = 1, NEXT = 6, PREV = 11, REQ = 16, FLAG = 20, ODD = 25 };

/* One type of each kind that has trailing data, followed by a structure. */
static const u32 kernel_types[] = {
	0, INFO(BTF_KIND_INT, 0), 4, 32,
	0, INFO(BTF_KIND_ARRAY, 0), 0, 1, 1, 9,
	LIST, INFO(BTF_KIND_UNION, 1), 4, PREV, 1, 0,
	0, INFO(BTF_KIND_ENUM, 2), 4, 0, 0, 0, 1,
	0, INFO(BTF_KIND_FUNC_PROTO, 1), 1, 0, 1,
	0, INFO(BTF_KIND_FUNC, BTF_FUNC_GLOBAL), 5,
	0, INFO(BTF_KIND_VAR, 0), 1, 0,
	0, INFO(BTF_KIND_DATASEC, 1), 4, 7, 0, 4,
	0, INFO(BTF_KIND_DECL_TAG, 0), 7, 0,
	0, INFO(BTF_KIND_ENUM64, 1), 8, 0, 0, 0,
	LIST, INFO(BTF_KIND_FWD, 0), 0,
	LIST, INFO(BTF_KIND_STRUCT, 2), 16, NEXT, 1, 0, PREV, 1, 64,
};

static const u32 module_types[] = {
	REQ, INFO(BTF_KIND_STRUCT, 3) | WITH_BIT_FIELDS, 64,
	NEXT, 1, 24 * 8, FLAG, 1, 1 << 24 | 32 * 8, ODD, 1, 33 * 8 + 1,
};

struct blob {
	u8 *data;
	size_t size;
};

static struct blob mp_test_make_blob(struct kunit *test, const u32 *records, u32 records_size,
				     const char *names, u32 names_size)
{
	const struct btf_header header = {
		.magic = BTF_MAGIC, .version = BTF_VERSION, .hdr_len = sizeof(header),
		.type_len = records_size, .str_off = records_size, .str_len = names_size,
	};
	struct blob blob = { .size = sizeof(header) + records_size + names_size };

	blob.data = kunit_kmalloc(test, blob.size, GFP_KERNEL);
	KUNIT_ASSERT_NOT_NULL(test, blob.data);
	memcpy(blob.data, &header, sizeof(header));
	memcpy(blob.data + sizeof(header), records, records_size);
	memcpy(blob.data + sizeof(header) + records_size, names, names_size);
	return blob;
}

static struct blob mp_test_kernel_blob(struct kunit *test)
{
	return mp_test_make_blob(test, kernel_types, sizeof(kernel_types), KERNEL_NAMES,
				 sizeof(KERNEL_NAMES));
}

static void mp_test_parse_both(struct kunit *test, struct types *kernel, struct types *module)
{
	struct blob blob = mp_test_kernel_blob(test);

	KUNIT_ASSERT_EQ(test, nvmet_mp_btf_parse(kernel, blob.data, blob.size, NULL), 0);
	blob = mp_test_make_blob(test, module_types, sizeof(module_types), MODULE_NAMES,
				 sizeof(MODULE_NAMES));
	KUNIT_ASSERT_EQ(test, nvmet_mp_btf_parse(module, blob.data, blob.size, kernel), 0);
}

static void mp_test_members_are_found(struct kunit *test)
{
	struct types kernel, module;

	mp_test_parse_both(test, &kernel, &module);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&kernel, "list", "next"), 0);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&kernel, "list", "prev"), 8);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "list", "prev"), 8);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "req", "next"), 24);
}

static void mp_test_missing_members(struct kunit *test)
{
	struct types kernel, module;

	mp_test_parse_both(test, &kernel, &module);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&kernel, "req", "next"), -ENOENT);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "req", "prev"), -ENOENT);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "req", "nex"), -ENOENT);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "req", "flag"), -ENOENT);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_offset(&module, "req", "odd"), -ENOENT);
}

static void mp_test_truncated_data_is_refused(struct kunit *test)
{
	struct blob blob = mp_test_kernel_blob(test);
	struct btf_header *header = (void *)blob.data;
	struct types types;
	size_t size;

	for (size = 0; size < blob.size; size++)
		KUNIT_EXPECT_EQ(test, nvmet_mp_btf_parse(&types, blob.data, size, NULL), -EINVAL);
	header->type_len -= sizeof(u32);
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_parse(&types, blob.data, blob.size, NULL), -EINVAL);
	header->type_len += sizeof(u32);
	header->str_len--;
	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_parse(&types, blob.data, blob.size, NULL), -EINVAL);
}

static void mp_test_an_unknown_kind_is_refused(struct kunit *test)
{
	static const u32 records[] = { 0, INFO(BTF_KIND_ENUM64 + 1, 0), 0 };
	struct blob blob = mp_test_make_blob(test, records, sizeof(records), "", 1);
	struct types types;

	KUNIT_EXPECT_EQ(test, nvmet_mp_btf_parse(&types, blob.data, blob.size, NULL), -EINVAL);
}

static void mp_test_garbage_does_no_harm(struct kunit *test)
{
	struct blob good = mp_test_kernel_blob(test), bad = mp_test_kernel_blob(test);
	unsigned int round, i, searched = 0;
	struct rnd_state random;
	struct types types;

	prandom_seed_state(&random, 1);
	for (round = 0; round < ROUNDS; round++) {
		memcpy(bad.data, good.data, good.size);
		for (i = 0; i <= round % 4; i++)
			prandom_bytes_state(&random,
					    &bad.data[prandom_u32_state(&random) % bad.size], 1);
		if (nvmet_mp_btf_parse(&types, bad.data, bad.size, NULL))
			continue;
		KUNIT_ASSERT_GE(test, nvmet_mp_btf_offset(&types, "list", "prev"), -ENOENT);
		searched++;
	}
	KUNIT_EXPECT_GT(test, searched, 0);
	KUNIT_EXPECT_LT(test, searched, ROUNDS);
}

static struct kunit_case types_cases[] = {
	KUNIT_CASE(mp_test_members_are_found),
	KUNIT_CASE(mp_test_missing_members),
	KUNIT_CASE(mp_test_truncated_data_is_refused),
	KUNIT_CASE(mp_test_an_unknown_kind_is_refused),
	KUNIT_CASE(mp_test_garbage_does_no_harm),
	{ }
};

static struct kunit_suite types_suite = {
	.name = "nvmet-mpath-ext-types",
	.test_cases = types_cases,
};

kunit_test_suite(types_suite);
