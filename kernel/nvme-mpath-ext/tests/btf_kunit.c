// SPDX-License-Identifier: GPL-2.0-only
/*
 * Tests for the BTF reader: it finds members, checks types, and never reads outside its input,
 * even if the input is corrupt. KASAN checks the latter.
 */

/* First, because it defines pr_fmt(). */
#include "../btf/btf.c"

#include <kunit/test.h>
#include <linux/prandom.h>

#define ROUNDS 5000
#define INFO(kind, parts) ((kind) << 24 | (parts))
#define WITH_BIT_FIELDS BIT(31)
#define NEW_KIND (BTF_KIND_ENUM64 + 1)

/* String offsets. The module's strings follow the kernel's. */
#define KERNEL_NAMES "\0list\0next\0prev"
#define MODULE_NAMES "req\0flag\0odd"
enum { LIST = 1, NEXT = 6, PREV = 11, REQ = 16, FLAG = 20, ODD = 25 };

/* One type of each kind that has trailing data. The comments are the IDs. */
static const u32 kernel_types[] = {
	/*  1 */ 0, INFO(BTF_KIND_INT, 0), 4, 32,
	/*  2 */ 0, INFO(BTF_KIND_ARRAY, 0), 0, 1, 1, 9,
	/*  3 */ 0, INFO(BTF_KIND_UNION, 1), 36, PREV, 2, 4 * 8,
	/*  4 */ 0, INFO(BTF_KIND_ENUM, 2), 2, 0, 0, 0, 1,
	/*  5 */ 0, INFO(BTF_KIND_FUNC_PROTO, 2), 0, 0, 13, 0, 4,
	/*  6 */ NEXT, INFO(BTF_KIND_FUNC, BTF_FUNC_GLOBAL), 5,
	/*  7 */ 0, INFO(BTF_KIND_VAR, 0), 1, 0,
	/*  8 */ 0, INFO(BTF_KIND_DATASEC, 1), 4, 7, 0, 4,
	/*  9 */ 0, INFO(BTF_KIND_DECL_TAG, 0), 7, 0,
	/* 10 */ 0, INFO(BTF_KIND_ENUM64, 1), 8, 0, 0, 0,
	/* 11 */ LIST, INFO(BTF_KIND_FWD, 0), 0,
	/* 12 */ LIST, INFO(BTF_KIND_STRUCT, 2), 16, NEXT, 13, 0, PREV, 14, 8 * 8,
	/* 13 */ 0, INFO(BTF_KIND_PTR, 0), 11,
	/* 14 */ 0, INFO(BTF_KIND_CONST, 0), 15,
	/* 15 */ PREV, INFO(BTF_KIND_TYPEDEF, 0), 1,
};

static const u32 module_types[] = {
	/* 16 */ REQ, INFO(BTF_KIND_STRUCT, 5) | WITH_BIT_FIELDS, 128,
		 LIST, 12, 0, NEXT, 17, 24 * 8, FLAG, 1, 1 << 24 | 32 * 8, ODD, 1, 33 * 8 + 1,
		 0, 3, 40 * 8,
	/* 17 */ 0, INFO(BTF_KIND_PTR, 0), 5,
};

struct blob {
	u8 *data;
	size_t size;
};

static struct blob mp_test_make_blob(struct kunit *test, const u32 *records, u32 records_size,
				     const char *names, u32 names_size)
{
	const struct mp_btf_header header = {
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

/* Returns the result of parsing @size bytes as the kernel's BTF. */
static int mp_test_parse(struct blob blob, size_t size)
{
	struct mp_btf btf;
	int r = mp_btf_parse(&btf, blob.data, size, NULL);

	kvfree(btf.records);
	return r;
}

/* Expects the offset as text, or the reason for the refusal. */
static void mp_test_expect(struct kunit *test, const char *expected, const char *structure,
			   const char *name, const char *type, unsigned int size)
{
	struct blob module = mp_test_make_blob(test, module_types, sizeof(module_types),
					       MODULE_NAMES, sizeof(MODULE_NAMES));
	const struct mp_btf_need need = { structure, name, type, size };
	struct blob kernel = mp_test_kernel_blob(test);
	char result[MP_BTF_MAX_TEXT];
	struct mp_btf btf[2];
	unsigned int offset;

	KUNIT_ASSERT_EQ(test, mp_btf_parse(&btf[0], kernel.data, kernel.size, NULL), 0);
	KUNIT_ASSERT_EQ(test, mp_btf_parse(&btf[1], module.data, module.size, &btf[0]), 0);
	if (!mp_btf_resolve_one(btf, ARRAY_SIZE(btf), &need, &offset, result))
		snprintf(result, sizeof(result), "%u", offset);
	KUNIT_EXPECT_STREQ(test, result, expected);
	kvfree(btf[0].records);
	kvfree(btf[1].records);
}

static void mp_test_members_are_found(struct kunit *test)
{
	mp_test_expect(test, "0", "list", "next", "struct list *", 0);
	mp_test_expect(test, "8", "list", "prev", "u32", 0);
	mp_test_expect(test, "0", "req", "list", "struct list", 16);
	mp_test_expect(test, "24", "req", "next", "void (struct list *, u16) *", 0);
	/* Inside an anonymous union. */
	mp_test_expect(test, "44", "req", "prev", "u32[]", 0);
}

static void mp_test_missing_members(struct kunit *test)
{
	mp_test_expect(test, "is missing", "request", "next", "u32", 0);
	mp_test_expect(test, "is missing", "req", "nex", "u32", 0);
	mp_test_expect(test, "is missing", "req", "flag", "u32", 0);
	mp_test_expect(test, "is missing", "req", "odd", "u32", 0);
}

static void mp_test_other_types_are_refused(struct kunit *test)
{
	mp_test_expect(test, "has the type 'u32' instead of 'u16'", "list", "prev", "u16", 0);
	mp_test_expect(test, "has the type 'struct list *' instead of 'struct req *'", "list",
		       "next", "struct req *", 0);
	mp_test_expect(test, "has 16 bytes instead of 8", "req", "list", "struct list", 8);
}

static void mp_test_prototypes_are_checked(struct kunit *test)
{
	mp_test_expect(test, "0", NULL, "next", "void (struct list *, u16)", 0);
	mp_test_expect(test, "has the type 'void (struct list *, u16)' instead of 'void (u16)'",
		       NULL, "next", "void (u16)", 0);
	mp_test_expect(test, "0", NULL, "undescribed", "void (u16)", 0);
}

static void mp_test_truncated_data_is_refused(struct kunit *test)
{
	struct blob blob = mp_test_kernel_blob(test);
	struct mp_btf_header *header = (void *)blob.data;
	size_t size;

	for (size = 0; size < blob.size; size++)
		KUNIT_EXPECT_EQ(test, mp_test_parse(blob, size), -EINVAL);
	header->type_len -= sizeof(u32);
	KUNIT_EXPECT_EQ(test, mp_test_parse(blob, blob.size), -EINVAL);
	header->type_len += sizeof(u32);
	header->str_len--;
	KUNIT_EXPECT_EQ(test, mp_test_parse(blob, blob.size), -EINVAL);
}

static void mp_test_a_new_kind_needs_the_layout_section(struct kunit *test)
{
	struct {
		u32 records[4];
		struct mp_btf_tail tails[NEW_KIND + 1];
	} body = {
		.records = { 0, INFO(NEW_KIND, 0), 0, 0 },
		.tails[NEW_KIND].once = sizeof(u32),
	};
	struct blob blob = mp_test_make_blob(test, (void *)&body, sizeof(body), "", 1);
	struct mp_btf_header *header = (void *)blob.data;

	header->type_len = sizeof(body.records);
	KUNIT_EXPECT_EQ(test, mp_test_parse(blob, blob.size), -EINVAL);
	header->layout_off = sizeof(body.records);
	header->layout_len = sizeof(body.tails);
	KUNIT_EXPECT_EQ(test, mp_test_parse(blob, blob.size), 0);
	header->layout_len += 2 * sizeof(u32);
	KUNIT_EXPECT_EQ(test, mp_test_parse(blob, blob.size), -EINVAL);
}

static void mp_test_garbage_does_no_harm(struct kunit *test)
{
	static const struct mp_btf_need member = { "list", "prev", "u32" };
	static const struct mp_btf_need function = { NULL, "next", "void (struct list *, u16)" };
	struct blob good = mp_test_kernel_blob(test), bad = mp_test_kernel_blob(test);
	unsigned int round, i, offset, searched = 0, refused = 0;
	char why[MP_BTF_MAX_TEXT];
	struct rnd_state random;
	struct mp_btf btf;

	prandom_seed_state(&random, 1);
	for (round = 0; round < ROUNDS; round++) {
		memcpy(bad.data, good.data, good.size);
		for (i = 0; i <= round % 4; i++)
			prandom_bytes_state(&random,
					    &bad.data[prandom_u32_state(&random) % bad.size], 1);
		if (!mp_btf_parse(&btf, bad.data, bad.size, NULL)) {
			refused += mp_btf_resolve_one(&btf, 1, &member, &offset, why) ||
				   mp_btf_resolve_one(&btf, 1, &function, &offset, why);
			searched++;
		}
		kvfree(btf.records);
	}
	KUNIT_EXPECT_GT(test, refused, 0);
	KUNIT_EXPECT_GT(test, searched, refused);
	KUNIT_EXPECT_LT(test, searched, ROUNDS);
}

static struct kunit_case btf_cases[] = {
	KUNIT_CASE(mp_test_members_are_found),
	KUNIT_CASE(mp_test_missing_members),
	KUNIT_CASE(mp_test_other_types_are_refused),
	KUNIT_CASE(mp_test_prototypes_are_checked),
	KUNIT_CASE(mp_test_truncated_data_is_refused),
	KUNIT_CASE(mp_test_a_new_kind_needs_the_layout_section),
	KUNIT_CASE(mp_test_garbage_does_no_harm),
	{ }
};

static struct kunit_suite btf_suite = {
	.name = "nvme-mpath-ext-btf",
	.test_cases = btf_cases,
};

kunit_test_suite(btf_suite);
