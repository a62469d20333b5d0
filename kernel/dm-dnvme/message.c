// SPDX-License-Identifier: GPL-2.0-only

#include "gate.h"
#include "hold.h"
#include "park.h"
#include "prealloc.h"
#include "stats.h"

struct verb {
	const char *name;
	enum dnvme_event event;
	bool takes_epoch;
	unsigned int min_words, max_words;	/* arguments; a timeout comes last */
	bool has_reply;
};

static const struct verb verbs[] = {
	{ DNVME_MSG_FENCE, DNVME_EV_FENCE, true, 1, 2, true },
	{ DNVME_MSG_OPEN, DNVME_EV_OPEN, true, 1, 1 },
	{ DNVME_MSG_HOLD, DNVME_EV_HOLD },
	{ DNVME_MSG_RELEASE, DNVME_EV_RELEASE },
	{ DNVME_MSG_FAIL_HELD, DNVME_EV_FAIL_HELD },
	{ DNVME_MSG_FAIL_ALL, DNVME_EV_FAIL_ALL },
	{ DNVME_MSG_FAIL_NONE, DNVME_EV_FAIL_NONE },
	{ DNVME_MSG_DRAIN, DNVME_EV_DRAIN, false, 1, 1, true },
};

static const struct verb *dnvme_find_verb(const char *name)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(verbs); i++)
		if (!strcmp(name, verbs[i].name))
			return &verbs[i];
	return NULL;
}

static int dnvme_parse_number(const char *word, u64 *value, const char **reason)
{
	if (dnvme_parse_u64(word, value)) {
		*reason = "the argument must be a decimal number below 2^64";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_parse_timeout(const char *word, unsigned int *ms, const char **reason)
{
	u64 value;
	int r = dnvme_parse_number(word, &value, reason);

	if (r)
		return r;
	if (value > DNVME_DRAIN_MS_MAX) {
		*reason = "the timeout must be 600000 ms or less";
		return -EINVAL;
	}
	*ms = value;
	return 0;
}

/* Parse "[<epoch>] [<ms>]". *@ms is unchanged if no timeout is given. */
static int dnvme_parse_arguments(const struct verb *verb, unsigned int nr_words, char **words,
				 u64 *epoch, unsigned int *ms, const char **reason)
{
	unsigned int next = 0;
	int r = 0;

	if (nr_words < verb->min_words || nr_words > verb->max_words) {
		*reason = "wrong number of arguments";
		return -EINVAL;
	}
	if (verb->takes_epoch)
		r = dnvme_parse_number(words[next++], epoch, reason);
	if (!r && next < nr_words)
		r = dnvme_parse_timeout(words[next], ms, reason);
	return r;
}

/* <epoch> drained|undrained <in-flight when it closed> <held> <microseconds> <idle ms> */
static void dnvme_emit_receipt(const struct dnvme_receipt *receipt, char *result,
			       unsigned int maxlen)
{
	scnprintf(result, maxlen, "%llu %s %u %u %llu %llu", receipt->epoch,
		  receipt->drained ? DNVME_RECEIPT_DRAINED : DNVME_RECEIPT_UNDRAINED,
		  receipt->in_flight, receipt->held, receipt->usecs, receipt->idle_ms);
}

static int dnvme_gate_message(struct dnvme *d, unsigned int argc, char **argv,
			      char *result, unsigned int maxlen, const char **reason)
{
	const struct verb *verb = dnvme_find_verb(argv[0]);
	unsigned int drain_ms = d->spec.opts.drain_ms;
	struct dnvme_receipt receipt = { };
	u64 epoch = 0;
	int r;

	if (!verb) {
		*reason = "unknown message";
		return -EINVAL;
	}
	r = dnvme_parse_arguments(verb, argc - 1, argv + 1, &epoch, &drain_ms, reason);
	if (r)
		return r;
	r = dnvme_gate_event(d, verb->event, epoch, drain_ms, &receipt, reason);
	if (r || !verb->has_reply)
		return r;
	dnvme_emit_receipt(&receipt, result, maxlen);
	return 1;	/* dm core returns @result to user space */
}

static const struct {
	const char *name;
	enum dnvme_leg_event event;
} leg_verbs[] = {
	{ DNVME_MSG_HOLD, DNVME_LEG_EV_HOLD },
	{ DNVME_MSG_RELEASE, DNVME_LEG_EV_RELEASE },
	{ DNVME_MSG_LEG_FAIL, DNVME_LEG_EV_FAIL },
};

/* Parse "<verb> <leg> <word>". Returns NULL with *@reason set if that fails. */
static struct dnvme_leg *dnvme_parse_leg_number(struct dnvme *d, unsigned int argc, char **argv,
						const char **reason)
{
	u64 number;

	if (argc != 3) {
		*reason = "wrong number of arguments";
		return NULL;
	}
	if (dnvme_parse_u64(argv[1], &number) || number >= d->geo.nr_legs) {
		*reason = "invalid leg number";
		return NULL;
	}
	return &d->leg[number];
}

/* preallocate <i> <start>, preallocated <i> <sectors> */
static int dnvme_prealloc_message(struct dnvme *d, unsigned int argc, char **argv,
				  const char **reason)
{
	struct dnvme_leg *leg = dnvme_parse_leg_number(d, argc, argv, reason);
	u64 sector;

	if (!leg || dnvme_parse_number(argv[2], &sector, reason))
		return -EINVAL;
	if (!strcmp(argv[0], DNVME_MSG_PREALLOCATE))
		return dnvme_prealloc_start(leg, sector, reason);
	return dnvme_prealloc_finish(leg, sector, reason);
}

/* leg <i> hold|release|fail */
static int dnvme_leg_message(struct dnvme *d, unsigned int argc, char **argv, const char **reason)
{
	struct dnvme_leg *leg = dnvme_parse_leg_number(d, argc, argv, reason);
	unsigned int i;

	if (!leg)
		return -EINVAL;
	for (i = 0; i < ARRAY_SIZE(leg_verbs); i++)
		if (!strcmp(argv[2], leg_verbs[i].name))
			return dnvme_leg_event(leg, leg_verbs[i].event, reason);
	*reason = "the leg action must be hold, release or fail";
	return -EINVAL;
}

/* pause <pid> */
static int dnvme_pause_message(struct dnvme *d, unsigned int argc, char **argv, const char **reason)
{
	u64 pid;

	if (argc != 2) {
		*reason = "wrong number of arguments";
		return -EINVAL;
	}
	return dnvme_parse_number(argv[1], &pid, reason) ?: dnvme_gate_pause(d, pid, reason);
}

/* unpause [<ms>] */
static int dnvme_unpause_message(struct dnvme *d, unsigned int argc, char **argv,
				 const char **reason)
{
	struct dnvme_receipt unused;
	u64 ms;

	if (argc == 1)
		return dnvme_gate_event(d, DNVME_EV_UNPAUSE, 0, 0, &unused, reason);
	if (argc != 2) {
		*reason = "wrong number of arguments";
		return -EINVAL;
	}
	if (dnvme_parse_u64(argv[1], &ms) || ms < DNVME_UNPAUSE_MS_MIN ||
	    ms > DNVME_UNPAUSE_MS_MAX) {
		*reason = "the time limit must be 1 to 600000 ms";
		return -EINVAL;
	}
	return dnvme_gate_limit_pause(d, ms, reason);
}

static int dnvme_hold_on_error_message(struct dnvme *d, unsigned int argc, const char **reason)
{
	if (argc != 1) {
		*reason = "wrong number of arguments";
		return -EINVAL;
	}
	if (dnvme_hold_on_error(d)) {
		*reason = "the table must have the option hold_on_error_later";
		return -EINVAL;
	}
	return 0;
}

static int dnvme_stats_message(const struct dnvme *d, unsigned int argc, char *result,
			       unsigned int maxlen, const char **reason)
{
	if (argc != 1) {
		*reason = "wrong number of arguments";
		return -EINVAL;
	}
	dnvme_stats_emit(d, result, maxlen);
	return 1;	/* dm core returns @result to user space */
}

/* parked, retry [last] */
static int dnvme_repair_message(struct dnvme *d, unsigned int argc, char **argv, char *result,
				unsigned int maxlen, const char **reason)
{
	bool is_retry = !strcmp(argv[0], DNVME_MSG_RETRY);

	if (argc != 1 && (argc != 2 || !is_retry || strcmp(argv[1], DNVME_RETRY_LAST))) {
		*reason = "expected parked, retry or retry last";
		return -EINVAL;
	}
	if (is_retry)
		dnvme_parked_retry(d, argc == 2);
	else
		dnvme_parked_emit(d, result, maxlen);
	return !is_retry;	/* with 1, dm core returns @result to user space */
}

int dnvme_message(struct dm_target *ti, unsigned int argc, char **argv,
		  char *result, unsigned int maxlen)
{
	struct dnvme *d = ti->private;
	const char *reason;
	int r;

	if (!strcmp(argv[0], DNVME_MSG_LEG))
		r = dnvme_leg_message(d, argc, argv, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_PAUSE))
		r = dnvme_pause_message(d, argc, argv, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_UNPAUSE))
		r = dnvme_unpause_message(d, argc, argv, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_HOLD_ON_ERROR))
		r = dnvme_hold_on_error_message(d, argc, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_PREALLOCATE) ||
		 !strcmp(argv[0], DNVME_MSG_PREALLOCATED))
		r = dnvme_prealloc_message(d, argc, argv, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_STATS))
		r = dnvme_stats_message(d, argc, result, maxlen, &reason);
	else if (!strcmp(argv[0], DNVME_MSG_PARKED) || !strcmp(argv[0], DNVME_MSG_RETRY))
		r = dnvme_repair_message(d, argc, argv, result, maxlen, &reason);
	else
		r = dnvme_gate_message(d, argc, argv, result, maxlen, &reason);
	if (r < 0)
		DMWARN_LIMIT("%s: message %s refused: %s", dnvme_name(d), argv[0], reason);
	return r;
}
