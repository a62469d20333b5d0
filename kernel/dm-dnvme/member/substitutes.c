// SPDX-License-Identifier: GPL-2.0-only

#include "substitutes.h"

#define DNVME_SUBSTITUTES_MAX 4096
#define DNVME_SUBSTITUTES_LIFETIME (10 * HZ)

static void dnvme_substitutes_drop(struct dnvme_member *m)
{
	unsigned long block;
	void *data;

	lockdep_assert_held(&m->substitutes_lock);
	xa_for_each(&m->substitutes, block, data)
		dnvme_block_free(data);
	xa_destroy(&m->substitutes);
	m->nr_substitutes = 0;
}

static void dnvme_substitutes_lock(struct dnvme_member *m)
{
	mutex_lock(&m->substitutes_lock);
	if (m->nr_substitutes && time_after(jiffies, m->substitutes_expire))
		dnvme_substitutes_drop(m);
}

void dnvme_substitute_add(struct dnvme_member *m, u64 block, const void *data)
{
	void *old, *copy = dnvme_block_alloc(GFP_NOIO);

	if (!copy)
		return;
	memcpy(copy, data, DNVME_MEMBER_BLOCK);
	dnvme_substitutes_lock(m);
	if (m->nr_substitutes == DNVME_SUBSTITUTES_MAX)
		dnvme_substitutes_drop(m);
	old = xa_store(&m->substitutes, block, copy, GFP_NOIO | __GFP_NOWARN);
	if (old)
		dnvme_block_free(xa_is_err(old) ? copy : old);
	else
		m->nr_substitutes++;
	m->substitutes_expire = jiffies + DNVME_SUBSTITUTES_LIFETIME;
	mutex_unlock(&m->substitutes_lock);
}

bool dnvme_substitutes_take(struct dnvme_member *m, u64 first, struct dnvme_block *block,
			    unsigned int count)
{
	bool complete = true;
	unsigned int i;

	dnvme_substitutes_lock(m);
	for (i = 0; i < count; i++)
		if (dnvme_block_is_damaged(&block[i]) && !xa_load(&m->substitutes, first + i))
			complete = false;
	for (i = 0; i < count && complete; i++) {
		void *data;

		if (!dnvme_block_is_damaged(&block[i]))
			continue;
		data = xa_erase(&m->substitutes, first + i);
		m->nr_substitutes--;
		memcpy(block[i].data, data, DNVME_MEMBER_BLOCK);
		dnvme_block_free(data);
	}
	mutex_unlock(&m->substitutes_lock);
	return complete;
}

void dnvme_substitutes_clear(struct dnvme_member *m)
{
	mutex_lock(&m->substitutes_lock);
	dnvme_substitutes_drop(m);
	mutex_unlock(&m->substitutes_lock);
}
