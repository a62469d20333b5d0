/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Test fixture. It runs the real target, from constructor to destructor,
 * between a fake dm core and a fake disk. The test drives the fake dm core. The
 * disk records each bio and completes it when the test requests that.
 *
 * Events are recorded as a trace in the notation of gate.h and hold.h, for
 * example "A1 S1 H2 release S2".
 */
#ifndef DNVME_TESTS_FIXTURE_H
#define DNVME_TESTS_FIXTURE_H

#include <dm-core.h>
#include <kunit/test.h>

#include "../dnvme.h"

#define FIXTURE_BIOS 4

struct fixture;

/* A bio together with the data that dm core keeps for it. */
struct test_bio {
	struct dnvme_io per_bio;	/* must precede tio, for dm_per_bio_data() */
	struct dm_target_io tio;
	struct fixture *fx;
	unsigned int number;		/* starts at 1; determines the sector */
	bool ended;
	bool ended_atomically;		/* by the target, with preemption disabled */
};

struct fixture {
	struct kunit *test;
	struct mapped_device md;
	struct dm_table table;
	struct dm_target ti;
	struct gendisk *upper;		/* the dm device; never added */
	struct gendisk *lower;
	struct bio_list pushed_back;
	struct bio_list probes;		/* in flight; this and the next: trace_lock */
	bool refusing_probes;		/* fail probes immediately */

	/* Called for each bio that reaches the lower disk. */
	void (*on_submit)(struct fixture *fx, unsigned int number);

	/* Makes a completion appear in the trace before its effects. */
	spinlock_t completion_lock;

	bool with_epochs;		/* trace epochs instead of bio numbers */
	spinlock_t trace_lock;
	char trace[256];		/* trace_lock */
	char reply[128];		/* last message reply or status line */

	struct test_bio tbio[FIXTURE_BIOS];
};

/*
 * Create a target with @nr_legs legs, chunks of 8 sectors, epoch 1 and the
 * options @opts. The word DEV in @opts stands for the lower disk.
 */
struct fixture *fixture_create(struct kunit *test, unsigned int nr_legs, const char *opts);

/* Replace the target while the device is suspended. */
void fixture_reload(struct fixture *fx, unsigned int nr_legs, const char *opts);

static inline struct dnvme *fixture_target(struct fixture *fx)
{
	return fx->ti.private;
}

/*
 * Map bio @number: a write, an operation @opf, or an operation that arrived
 * @age_ms ago.
 */
void fixture_submit(struct fixture *fx, unsigned int number);
void fixture_submit_op(struct fixture *fx, unsigned int number, blk_opf_t opf);
void fixture_submit_old(struct fixture *fx, unsigned int number, blk_opf_t opf,
			unsigned int age_ms);

/* Simulate a write that found the first leg closed and takes the lock only now. */
void fixture_submit_late(struct fixture *fx, unsigned int number);

/* Complete a bio, or the oldest probe, on the lower disk. */
void fixture_complete(struct fixture *fx, unsigned int number, blk_status_t status);
void fixture_complete_probe(struct fixture *fx, blk_status_t status);

/* Number of probes in flight on the lower disk. */
unsigned int fixture_probes(struct fixture *fx);

/* Send a message and return the target's result. The reply is in fx->reply. */
int fixture_message(struct fixture *fx, const char *text);

/* Like fixture_message(), but also trace the message and any error. */
int fixture_send(struct fixture *fx, const char *text);

/* Return the status line. */
const char *fixture_status(struct fixture *fx);

/* Wait until the release work has submitted all that it can. */
void fixture_flush_release(struct fixture *fx);

void fixture_suspend(struct fixture *fx, bool noflush);
/* Simulate a signal that aborts a suspend. The target is notified only later. */
void fixture_interrupt_suspend(struct fixture *fx);
void fixture_resume(struct fixture *fx);

__printf(2, 3) void fixture_trace(struct fixture *fx, const char *format, ...);
void fixture_trace_receipt(struct fixture *fx, bool drained);
void fixture_trace_error(struct fixture *fx, int error);

void fixture_expect_trace(struct fixture *fx, const char *expected);

#endif /* DNVME_TESTS_STAGE_H */
