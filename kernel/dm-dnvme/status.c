// SPDX-License-Identifier: GPL-2.0-only

#include "admission.h"
#include "hold.h"
#include "pause.h"
#include "prealloc.h"

static const char * const receipts[] = {
	[DNVME_NO_RECEIPT] = DNVME_RECEIPT_NONE,
	[DNVME_DRAINED] = DNVME_RECEIPT_DRAINED,
	[DNVME_UNDRAINED] = DNVME_RECEIPT_UNDRAINED,
};

/* The legs of a held or fenced target show the target's state, unless they are dead. */
static char dnvme_leg_status_letter(const struct dnvme_leg *leg)
{
	if (leg->state != DNVME_LEG_DEAD && !dnvme_state_admits(leg->dnvme->state))
		return dnvme_state_letter(leg->dnvme->state);
	return dnvme_leg_letter(leg->state);
}

static void dnvme_emit_info(struct dnvme *d, char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	spin_lock_irq(&d->lock);
	DMEMIT("%llu %c %s %u %u %u", d->epoch, dnvme_state_letter(d->state),
	       receipts[d->receipt], dnvme_in_flight(d), dnvme_held(d), d->geo.nr_legs);
	for (i = 0; i < d->geo.nr_legs; i++) {
		const struct dnvme_leg *leg = &d->leg[i];

		DMEMIT(" %c %u %u %u", dnvme_leg_status_letter(leg), dnvme_leg_in_flight(leg),
		       leg->held, atomic_read(&leg->errors));
	}
	if (d->fails_all)
		DMEMIT(" " DNVME_MSG_FAIL_ALL);
	if (dnvme_is_paused(d))
		DMEMIT(" " DNVME_STATUS_PAUSED);
	if (dnvme_option_given(&d->spec.opts, DNVME_OPTION_PREALLOCATE)) {
		DMEMIT(" " DNVME_STATUS_PREALLOCATION " ");
		for (i = 0; i < d->geo.nr_legs; i++)
			DMEMIT("%c", dnvme_prealloc_letter(&d->leg[i]));
	}
	spin_unlock_irq(&d->lock);
}

static void dnvme_emit_ima(const struct dnvme *d, char *result, unsigned int maxlen)
{
	unsigned int i, sz = 0;

	DMEMIT_TARGET_NAME_VERSION(d->ti->type);
	DMEMIT(",chunk_sectors=%u,legs=%u", d->geo.chunk_sectors, d->geo.nr_legs);
	for (i = 0; i < d->geo.nr_legs; i++)
		DMEMIT(",leg_%u_device_name=%s,leg_%u_offset=%llu", i, d->spec.leg[i].dev, i,
		       (unsigned long long)d->spec.leg[i].offset);
	DMEMIT(";");
}

/*
 * INFO
 * <epoch> <state> <receipt> <in-flight> <held> <#legs>
 *         [<leg-state> <in-flight> <held> <errors>]{#legs} [fail_all] [paused]
 *         [preallocation <one letter for each leg>]
 *
 * TABLE
 * <epoch> <chunk_sectors> <#legs> [<dev> <offset>]{#legs}
 *         <#opts> [<opt> [<arg>...]]...
 */
void dnvme_status(struct dm_target *ti, status_type_t type, unsigned int status_flags,
		  char *result, unsigned int maxlen)
{
	struct dnvme *d = ti->private;

	switch (type) {
	case STATUSTYPE_INFO:
		dnvme_emit_info(d, result, maxlen);
		break;
	case STATUSTYPE_TABLE:
		dnvme_table_emit(&d->spec, result, maxlen);
		break;
	case STATUSTYPE_IMA:
		dnvme_emit_ima(d, result, maxlen);
		break;
	}
}
