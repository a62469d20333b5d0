/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * What other modules may ask of dm-dnvme.
 *
 * A machine that stood still together with its clock takes its leases for valid,
 * while others have waited them out and written since. It cannot tell; but a host
 * that has written elsewhere has, as a rule, given up its connection, and makes a
 * new one before it reads here again. So whoever accepts a connection revokes the
 * leases below it, and what comes through it waits for a success that is newer.
 * A connection that has outlasted the pause gets no such protection.
 */
#ifndef DNVME_REVOKE_H
#define DNVME_REVOKE_H

#include <linux/types.h>

struct dnvme;

/**
 * dnvme_revoke_leases() - let leases expire now, whatever the clock says
 * @dev: any block device; nothing happens unless it has a dnvme target
 *
 * These are the leases of @dev and of what it stands on through dnvme targets
 * alone. Each is valid again after a success that was submitted after this call;
 * the probes for that are sent at once.
 *
 * Context: May sleep, but waits for no I/O.
 */
void dnvme_revoke_leases(dev_t dev);

/* From the end of its construction to its destruction a target can be found. May sleep. */
void dnvme_revoke_enlist(struct dnvme *d);
void dnvme_revoke_delist(struct dnvme *d);

#endif /* DNVME_REVOKE_H */
