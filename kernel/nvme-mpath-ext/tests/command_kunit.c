// SPDX-License-Identifier: GPL-2.0-only
/*
 * Tests for both ends of Set Namespace Active: the target decodes what the host encodes, each
 * status maps to its verdict, and invalid replies are detected. Random input uses fixed seeds,
 * so that failures are reproducible.
 */

#include <kunit/test.h>
#include <linux/prandom.h>

#include "../host/command.h"
#include "../target/command.h"

/* The target's half, which is normally part of the other module. */
#include "../target/command.c"

#define ROUNDS 20000
#define STATUS_DNR 0x4000
#define STATUS_MORE 0x2000

static const struct sna_request activate = {
	.opcode = NVME_MPATH_EXT_OPCODE,
	.action = NVME_MPATH_EXT_ACTIVATE,
	.nsid = 1,
};

static struct rnd_state mp_test_random_from(u64 seed)
{
	struct rnd_state state;

	prandom_seed_state(&state, seed);
	return state;
}

static u64 mp_test_random_u64(struct rnd_state *random)
{
	u64 high = prandom_u32_state(random);

	return high << 32 | prandom_u32_state(random);
}

/* ---- Commands ---- */

/* Returns dword @i of a command by position, independent of the structure's fields. */
static u32 mp_test_dword(const struct nvme_command *cmd, unsigned int i)
{
	return le32_to_cpu(((const __le32 *)cmd)[i]);
}

static void mp_test_each_field_has_its_place(struct kunit *test)
{
	static const struct sna_request request = {
		.opcode = 0xc5,
		.action = NVME_MPATH_EXT_ACTIVATE,
		.flags = NVME_MPATH_EXT_PLANNED,
		.nsid = 0x11223344,
		.epoch = 0x0123456789abcdefULL,
	};
	static const u32 expected[16] = {
		[0] = 0xc5, [1] = 0x11223344, [10] = 1, [11] = 1, [12] = 0x89abcdef,
		[13] = 0x01234567,
	};
	struct nvme_command cmd;
	unsigned int i;

	static_assert(sizeof(cmd) == sizeof(expected));
	memset(&cmd, 0xff, sizeof(cmd));
	mp_sna_encode(&request, &cmd);
	for (i = 0; i < ARRAY_SIZE(expected); i++)
		KUNIT_EXPECT_EQ_MSG(test, mp_test_dword(&cmd, i), expected[i], "dword %u", i);
}

static struct sna_request mp_test_random_request(struct rnd_state *random)
{
	struct sna_request request = {
		.opcode = NVME_MPATH_EXT_OPCODE,
		.action = prandom_u32_state(random) % (NVME_MPATH_EXT_FENCE_PEER + 1),
		.nsid = prandom_u32_state(random) % (NVME_NSID_ALL - 1) + 1,
		.epoch = mp_test_random_u64(random),
	};

	if (request.action == NVME_MPATH_EXT_ACTIVATE)
		request.flags = prandom_u32_state(random) & NVME_MPATH_EXT_PLANNED;
	return request;
}

static void mp_test_command_round_trip(struct kunit *test)
{
	struct rnd_state random = mp_test_random_from(1);
	struct nvmet_mpath_ext_command command;
	struct sna_request request;
	struct nvme_command cmd;
	unsigned int i;

	for (i = 0; i < ROUNDS; i++) {
		request = mp_test_random_request(&random);
		mp_sna_encode(&request, &cmd);
		KUNIT_ASSERT_EQ_MSG(test, nvmet_mp_command_decode(&cmd, &command), 0, "round %u",
				    i);
		KUNIT_ASSERT_EQ(test, command.action, request.action);
		KUNIT_ASSERT_EQ(test, command.flags, request.flags);
		KUNIT_ASSERT_EQ(test, command.nsid, request.nsid);
		KUNIT_ASSERT_EQ(test, command.epoch, request.epoch);
	}
}

/* Returns the status that the specification requires, computed from the raw dwords. */
static u16 mp_test_expected_status(const struct nvme_command *cmd)
{
	u32 action = mp_test_dword(cmd, 10), flags = mp_test_dword(cmd, 11);
	u32 nsid = mp_test_dword(cmd, 1);

	if (mp_test_dword(cmd, 2) || mp_test_dword(cmd, 3) || mp_test_dword(cmd, 14) ||
	    mp_test_dword(cmd, 15))
		return NVME_SC_INVALID_FIELD | STATUS_DNR;
	if (action > 2 || flags > 1 || (flags && action != 1))
		return NVME_SC_INVALID_FIELD | STATUS_DNR;
	if (!nsid || nsid == U32_MAX)
		return NVME_SC_INVALID_NS | STATUS_DNR;
	return 0;
}

/* Makes each dword but the first random, small or zero, so that every rule is exercised. */
static void mp_test_random_capsule(struct rnd_state *random, struct nvme_command *cmd)
{
	__le32 *dwords = (__le32 *)cmd;
	unsigned int i;

	prandom_bytes_state(random, cmd, sizeof(*cmd));
	for (i = 1; i < sizeof(*cmd) / sizeof(*dwords); i++)
		if (prandom_u32_state(random) % 16)
			dwords[i] = cpu_to_le32(prandom_u32_state(random) % 8 < 6 ? 0 :
						prandom_u32_state(random) % 4);
	if (prandom_u32_state(random) % 4)
		dwords[1] = cpu_to_le32(1);
}

static void mp_test_target_rejects_garbage(struct kunit *test)
{
	struct rnd_state random = mp_test_random_from(2);
	struct nvmet_mpath_ext_command command;
	unsigned int i, accepted = 0;
	struct nvme_command cmd;
	u16 status;

	for (i = 0; i < ROUNDS; i++) {
		mp_test_random_capsule(&random, &cmd);
		status = nvmet_mp_command_decode(&cmd, &command);
		KUNIT_ASSERT_EQ_MSG(test, status, mp_test_expected_status(&cmd), "round %u: %16ph",
				    i, (u8 *)&cmd + 40);
		accepted += !status;
	}
	KUNIT_EXPECT_GT(test, accepted, ROUNDS / 100);
	KUNIT_EXPECT_LT(test, accepted, ROUNDS / 2);
}

static void mp_test_each_reserved_bit_is_refused(struct kunit *test)
{
	static const struct {
		unsigned int dword;
		u32 reserved;
	} rules[] = {
		{ 2, U32_MAX }, { 3, U32_MAX }, { 10, ~NVME_MPATH_EXT_ACTION_MASK },
		{ 11, ~NVME_MPATH_EXT_PLANNED }, { 14, U32_MAX }, { 15, U32_MAX },
	};
	struct nvmet_mpath_ext_command command;
	struct nvme_command cmd;
	unsigned int i, bit;

	for (i = 0; i < ARRAY_SIZE(rules); i++) {
		for (bit = 0; bit < 32; bit++) {
			if (!(rules[i].reserved & BIT(bit)))
				continue;
			mp_sna_encode(&activate, &cmd);
			((__le32 *)&cmd)[rules[i].dword] |= cpu_to_le32(BIT(bit));
			KUNIT_EXPECT_EQ_MSG(test, nvmet_mp_command_decode(&cmd, &command),
					    NVME_SC_INVALID_FIELD | STATUS_DNR, "dword %u bit %u",
					    rules[i].dword, bit);
		}
	}
}

/* ---- Completions ---- */

static struct sna_reply mp_test_decoded(const struct sna_request *request, blk_status_t outcome,
					u16 status, u64 result)
{
	struct sna_reply reply;

	memset(&reply, 0xff, sizeof(reply));
	mp_sna_decode(request, outcome, status, result, &reply);
	return reply;
}

/* The block layer's status for an NVMe status: every failure maps to some error. */
static blk_status_t mp_test_outcome_of(u16 status)
{
	return status & 0x7ff ? BLK_STS_IOERR : BLK_STS_OK;
}

static const struct {
	u16 status;
	enum sna_verdict verdict;
} statuses[] = {
	{ NVME_MPATH_EXT_SC_IN_PROGRESS, SNA_IN_PROGRESS },
	{ NVME_MPATH_EXT_SC_NO_AGENT, SNA_NO_AGENT },
	{ NVME_MPATH_EXT_SC_REFUSED, SNA_REFUSED },
	{ NVME_MPATH_EXT_SC_STALE_EPOCH, SNA_STALE_EPOCH },
	{ NVME_MPATH_EXT_SC_NOT_FENCED, SNA_NOT_FENCED },
	{ NVME_SC_INVALID_OPCODE, SNA_UNKNOWN },
	{ NVME_SC_INVALID_FIELD, SNA_INVALID },
	{ NVME_SC_INVALID_NS, SNA_INVALID },
	{ NVME_SC_INTERNAL, SNA_ERROR },
	{ 0x785, SNA_ERROR },
	{ 0x7ff, SNA_ERROR },
	{ NVME_SC_ANA_INACCESSIBLE, SNA_PATH_ERROR },
	{ NVME_SC_HOST_PATH_ERROR, SNA_PATH_ERROR },
	{ NVME_SC_HOST_ABORTED_CMD, SNA_PATH_ERROR },
};

static void mp_test_each_status_has_its_verdict(struct kunit *test)
{
	static const u16 bits[] = { 0, STATUS_DNR, STATUS_MORE, STATUS_DNR | STATUS_MORE };
	struct sna_reply reply;
	unsigned int i, j;

	for (i = 0; i < ARRAY_SIZE(statuses); i++) {
		for (j = 0; j < ARRAY_SIZE(bits); j++) {
			reply = mp_test_decoded(&activate, BLK_STS_IOERR,
						statuses[i].status | bits[j], 0);
			KUNIT_EXPECT_EQ_MSG(test, reply.verdict, statuses[i].verdict,
					    "status %#x", statuses[i].status | bits[j]);
			KUNIT_EXPECT_EQ(test, reply.status, statuses[i].status | bits[j]);
		}
	}
	KUNIT_EXPECT_EQ(test, mp_test_decoded(&activate, BLK_STS_OK, 0, 3).verdict, SNA_DONE);
}

/* Exactly one of all possible statuses means success. */
static void mp_test_one_status_is_success(struct kunit *test)
{
	unsigned int status, done = 0;

	for (status = 0; status <= U16_MAX; status++)
		done += mp_test_decoded(&activate, mp_test_outcome_of(status), status, 3).verdict ==
			SNA_DONE;
	/* Bit 15 is not part of the status, so both 0 and 0x8000 count. */
	KUNIT_EXPECT_EQ(test, done, 2);
}

static void mp_test_both_statuses_must_be_success(struct kunit *test)
{
	KUNIT_EXPECT_EQ(test, mp_test_decoded(&activate, BLK_STS_TRANSPORT, 0, 3).verdict,
			SNA_PATH_ERROR);
	KUNIT_EXPECT_EQ(test, mp_test_decoded(&activate, BLK_STS_OK, 0x780, 3).verdict,
			SNA_GARBAGE);
	KUNIT_EXPECT_EQ(test, mp_test_decoded(&activate, BLK_STS_OK, STATUS_DNR, 3).verdict,
			SNA_GARBAGE);
}

/* Success without the state "active" means that the target uses this opcode for another command. */
static void mp_test_success_without_the_state_is_garbage(struct kunit *test)
{
	struct sna_request query = activate;
	unsigned int state;

	query.action = NVME_MPATH_EXT_QUERY;
	for (state = 0; state <= NVME_MPATH_EXT_STATE_MASK; state++) {
		KUNIT_EXPECT_EQ_MSG(test, mp_test_decoded(&activate, BLK_STS_OK, 0, state).verdict,
				    state == NVME_MPATH_EXT_STATE_ACTIVE ? SNA_DONE : SNA_GARBAGE,
				    "activate, state %u", state);
		KUNIT_EXPECT_EQ_MSG(test, mp_test_decoded(&query, BLK_STS_OK, 0, state).verdict,
				    state <= NVME_MPATH_EXT_STATE_FENCED ? SNA_DONE : SNA_GARBAGE,
				    "query, state %u", state);
	}
}

static void mp_test_reserved_bits_of_the_result_are_garbage(struct kunit *test)
{
	struct sna_reply reply;
	unsigned int bit;

	for (bit = 12; bit < 32; bit++) {
		reply = mp_test_decoded(&activate, BLK_STS_OK, 0, 3 | BIT_ULL(bit));
		KUNIT_EXPECT_EQ_MSG(test, reply.verdict, SNA_GARBAGE, "bit %u", bit);
		KUNIT_EXPECT_EQ(test, reply.retry_ms, 0);
	}
}

/* Without a valid reply, the result field may be left over from another command. */
static void mp_test_no_result_without_an_answer(struct kunit *test)
{
	static const u16 without[] = { NVME_SC_HOST_PATH_ERROR, NVME_SC_INVALID_OPCODE, 0x7ff };
	struct sna_reply reply;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(without); i++) {
		reply = mp_test_decoded(&activate, BLK_STS_IOERR, without[i],
					0x1234567800000ff3ULL);
		KUNIT_EXPECT_EQ(test, reply.state, 0);
		KUNIT_EXPECT_EQ(test, reply.retry_ms, 0);
		KUNIT_EXPECT_EQ(test, reply.epoch_low, 0);
	}
}

static struct nvmet_mpath_ext_answer mp_test_random_answer(struct rnd_state *random)
{
	static const u16 codes[] = { 0x780, 0x781, 0x782, 0x783, 0x784 };
	u32 any = prandom_u32_state(random);

	return (struct nvmet_mpath_ext_answer){
		.status = codes[any % ARRAY_SIZE(codes)] | (any & STATUS_DNR),
		.state = (any >> 16) % (NVME_MPATH_EXT_STATE_FENCED + 1),
		.retry_100ms = any >> 24,
		.epoch = mp_test_random_u64(random),
	};
}

static void mp_test_answer_round_trip(struct kunit *test)
{
	struct rnd_state random = mp_test_random_from(3);
	struct nvmet_mpath_ext_answer answer;
	struct sna_reply reply;
	unsigned int i;

	for (i = 0; i < ROUNDS; i++) {
		answer = mp_test_random_answer(&random);
		KUNIT_ASSERT_EQ(test, nvmet_mp_command_check_answer(&answer), 0);
		reply = mp_test_decoded(&activate, BLK_STS_IOERR, answer.status,
					nvmet_mp_command_result(&answer));
		KUNIT_ASSERT_LE_MSG(test, reply.verdict, SNA_NOT_FENCED, "round %u", i);
		KUNIT_ASSERT_EQ(test, reply.state, answer.state);
		KUNIT_ASSERT_EQ(test, reply.retry_ms, answer.retry_100ms * 100);
		KUNIT_ASSERT_EQ(test, reply.epoch_low, lower_32_bits(answer.epoch));
	}
}

static void mp_test_any_answer_is_taken(struct kunit *test)
{
	struct rnd_state random = mp_test_random_from(4);
	struct sna_reply reply;
	unsigned int i;
	u64 result;
	u32 any;

	for (i = 0; i < ROUNDS; i++) {
		any = prandom_u32_state(&random);
		result = mp_test_random_u64(&random);
		if (any & BIT(31))
			result &= ~GENMASK_ULL(31, 12);
		reply = mp_test_decoded(&activate, any & BIT(30) ? BLK_STS_OK : BLK_STS_IOERR,
					any & BIT(29) ? 0 : any, result);
		KUNIT_ASSERT_LT_MSG(test, reply.verdict, SNA_NR_VERDICTS, "round %u", i);
		KUNIT_ASSERT_LE(test, reply.state, NVME_MPATH_EXT_STATE_FENCED);
		KUNIT_ASSERT_LE(test, reply.retry_ms, NVME_MPATH_EXT_RETRY_MAX * 100);
		KUNIT_ASSERT_NOT_NULL(test, mp_sna_verdict_name(reply.verdict));
		if (reply.verdict == SNA_DONE)
			KUNIT_ASSERT_EQ(test, reply.state, NVME_MPATH_EXT_STATE_ACTIVE);
	}
}

static void mp_test_an_answer_out_of_range_is_refused(struct kunit *test)
{
	struct nvmet_mpath_ext_answer answer = { .state = NVME_MPATH_EXT_STATE_FENCED + 1 };
	unsigned int bit;

	KUNIT_EXPECT_EQ(test, nvmet_mp_command_check_answer(&answer), -EINVAL);
	for (bit = 0; bit < 16; bit++) {
		answer = (struct nvmet_mpath_ext_answer){ .status = BIT(bit) };
		KUNIT_EXPECT_EQ_MSG(test, nvmet_mp_command_check_answer(&answer),
				    bit <= 10 || bit == 14 ? 0 : -EINVAL, "status bit %u", bit);
	}
	for (bit = 0; bit < 32; bit++) {
		answer = (struct nvmet_mpath_ext_answer){ };
		answer.reserved[bit / 8] = BIT(bit % 8);
		KUNIT_EXPECT_EQ_MSG(test, nvmet_mp_command_check_answer(&answer), -EINVAL,
				    "reserved bit %u", bit);
	}
}

/* ---- Epochs ---- */

static void mp_test_epoch_is_extended(struct kunit *test)
{
	static const struct {
		u64 known;
		u32 low;
		u64 epoch;
	} rules[] = {
		{ 0, 0, 0 },
		{ 0, 0xffffffff, 0xffffffff },
		{ 7, 0, 7 },
		{ 7, 7, 7 },
		{ 7, 9, 9 },
		{ 9, 7, 9 },
		{ 0x500000009ULL, 0xa, 0x50000000aULL },
		{ 0x5fffffff0ULL, 0x10, 0x600000010ULL },
		{ 0x500000010ULL, 0xfffffff0, 0x500000010ULL },
	};
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(rules); i++)
		KUNIT_EXPECT_EQ_MSG(test, mp_sna_epoch(rules[i].known, rules[i].low),
				    rules[i].epoch, "known %#llx, low %#x", rules[i].known,
				    rules[i].low);
}

static void mp_test_an_epoch_is_never_lowered(struct kunit *test)
{
	struct rnd_state random = mp_test_random_from(5);
	unsigned int i;
	u64 known;
	u32 low;

	for (i = 0; i < ROUNDS; i++) {
		known = mp_test_random_u64(&random) >> 1;
		low = prandom_u32_state(&random);
		KUNIT_ASSERT_GE_MSG(test, mp_sna_epoch(known, low), known, "known %#llx, low %#x",
				    known, low);
	}
}

static struct kunit_case command_cases[] = {
	KUNIT_CASE(mp_test_each_field_has_its_place),
	KUNIT_CASE(mp_test_command_round_trip),
	KUNIT_CASE(mp_test_target_rejects_garbage),
	KUNIT_CASE(mp_test_each_reserved_bit_is_refused),
	KUNIT_CASE(mp_test_each_status_has_its_verdict),
	KUNIT_CASE(mp_test_one_status_is_success),
	KUNIT_CASE(mp_test_both_statuses_must_be_success),
	KUNIT_CASE(mp_test_success_without_the_state_is_garbage),
	KUNIT_CASE(mp_test_reserved_bits_of_the_result_are_garbage),
	KUNIT_CASE(mp_test_no_result_without_an_answer),
	KUNIT_CASE(mp_test_answer_round_trip),
	KUNIT_CASE(mp_test_any_answer_is_taken),
	KUNIT_CASE(mp_test_an_answer_out_of_range_is_refused),
	KUNIT_CASE(mp_test_epoch_is_extended),
	KUNIT_CASE(mp_test_an_epoch_is_never_lowered),
	{ }
};

static struct kunit_suite command_suite = {
	.name = "nvme-mpath-ext-command",
	.test_cases = command_cases,
};

kunit_test_suite(command_suite);
