// SPDX-License-Identifier: GPL-2.0-only

#include <linux/export.h>
#include <linux/hashtable.h>
#include <linux/list.h>
#include <linux/mutex.h>

#include "lease.h"
#include "revoke.h"

/* All targets by their device, those of tables that are only loaded too. */
static DEFINE_HASHTABLE(targets, 8);
/* Guards that, and dnvme->listed and dnvme->found of each. */
static DEFINE_MUTEX(targets_lock);

void dnvme_revoke_enlist(struct dnvme *d)
{
	INIT_LIST_HEAD(&d->found);
	mutex_lock(&targets_lock);
	hash_add(targets, &d->listed, dnvme_dev(d));
	mutex_unlock(&targets_lock);
}

void dnvme_revoke_delist(struct dnvme *d)
{
	mutex_lock(&targets_lock);
	hash_del(&d->listed);
	mutex_unlock(&targets_lock);
}

/* Each only once: tables that are only loaded may stand on each other in a circle. */
static void find(dev_t dev, struct list_head *found)
{
	struct dnvme *d;

	hash_for_each_possible(targets, d, listed, dev)
		if (dnvme_dev(d) == dev && list_empty(&d->found))
			list_add_tail(&d->found, found);
}

void dnvme_revoke_leases(dev_t dev)
{
	struct dnvme *d, *next;
	LIST_HEAD(found);
	unsigned int i;

	mutex_lock(&targets_lock);
	find(dev, &found);
	list_for_each_entry(d, &found, found) {
		dnvme_lease_revoke(d);
		for (i = 0; i < d->geo.nr_legs; i++)
			find(d->leg[i].dev->bdev->bd_dev, &found);
	}
	list_for_each_entry_safe(d, next, &found, found)
		list_del_init(&d->found);
	mutex_unlock(&targets_lock);
}
EXPORT_SYMBOL_GPL(dnvme_revoke_leases);
