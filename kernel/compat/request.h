/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The completion of a passthrough request.
 */
#ifndef DNVME_COMPAT_REQUEST_H
#define DNVME_COMPAT_REQUEST_H

#include <linux/blk-mq.h>

#include <compat-features.h>

/* The declarator of an rq_end_io_fn. */
#if COMPAT_HAVE_END_IO_BATCH
#define COMPAT_RQ_END_IO(name) \
	name(struct request *rq, blk_status_t outcome, const struct io_comp_batch *batch)
#else
#define COMPAT_RQ_END_IO(name) name(struct request *rq, blk_status_t outcome)
#endif

#endif /* DNVME_COMPAT_REQUEST_H */
