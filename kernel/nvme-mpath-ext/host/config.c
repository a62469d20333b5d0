// SPDX-License-Identifier: GPL-2.0-only

#include <linux/configfs.h>
#include <linux/kernel.h>
#include <linux/limits.h>
#include <linux/module.h>
#include <linux/slab.h>

#include "config.h"
#include "failover.h"
#include "path.h"

/* Buffer size for a number or a keyword. */
#define VALUE_LEN 64

static struct mp_head *mp_to_head(struct config_item *item)
{
	return container_of(to_config_group(item), struct mp_config_head, group)->head;
}

static const struct activation_method * const activation_methods[] = {
	&activation_none,
	&activation_nvme,
	&activation_reservation,
};

static const struct activation_method *mp_activation_find(const char *name)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(activation_methods); i++)
		if (!strcmp(activation_methods[i]->name, name))
			return activation_methods[i];
	return NULL;
}

/* ---- Conditions under which a setting cannot change ---- */

static bool mp_head_is_live(struct mp_head *head)
{
	return head->disk;
}

static bool mp_head_has_paths(struct mp_head *head)
{
	bool any;

	spin_lock_irq(&head->lock);
	any = mp_path_first(head);
	spin_unlock_irq(&head->lock);
	return any;
}

static bool mp_never_busy(struct mp_head *head)
{
	return false;
}

/* A changed setting may allow an activation or expire queued I/O, so run both work items. */
static void mp_head_kick(struct mp_head *head)
{
	spin_lock_irq(&head->lock);
	if (head->live) {
		mod_delayed_work(mp_failover_wq, &head->failover_work, 0);
		mod_delayed_work(mp_failover_wq, &head->expire_work, 0);
	}
	spin_unlock_irq(&head->lock);
}

/* ---- Settings ---- */

static int mp_config_parse_number(const char *page, size_t count, u64 min, u64 max, u64 *value)
{
	char text[VALUE_LEN];

	if (mp_config_text(page, count, text, sizeof(text)) < 0 || kstrtou64(text, 0, value))
		return -EINVAL;
	return *value < min || *value > max ? -EINVAL : 0;
}

static int mp_config_parse_word(const char *page, size_t count, const char * const *words, int nr)
{
	char text[VALUE_LEN];

	if (mp_config_text(page, count, text, sizeof(text)) < 0)
		return -EINVAL;
	return match_string(words, nr, text);
}

/* Describes an unsigned int in struct mp_settings, which is a number or a keyword index. */
struct setting {
	size_t offset;
	bool (*is_busy)(struct mp_head *head);
	u64 min;
	u64 max;			/* for keywords, the last index */
	const char * const *words;	/* NULL for a number */
	bool hex;
};

static unsigned int *mp_setting_value(struct mp_head *head, const struct setting *setting)
{
	return (void *)&head->settings + setting->offset;
}

static ssize_t mp_setting_show(struct config_item *item, const struct setting *setting, char *page)
{
	unsigned int value = READ_ONCE(*mp_setting_value(mp_to_head(item), setting));

	if (setting->words)
		return sysfs_emit(page, "%s\n", setting->words[value]);
	return sysfs_emit(page, setting->hex ? "%#x\n" : "%u\n", value);
}

static int mp_setting_parse(const struct setting *setting, const char *page, size_t count,
			    u64 *value)
{
	int word;

	if (!setting->words)
		return mp_config_parse_number(page, count, setting->min, setting->max, value);
	word = mp_config_parse_word(page, count, setting->words, setting->max + 1);
	*value = word;
	return word < 0 ? -EINVAL : 0;
}

static ssize_t mp_setting_store(struct config_item *item, const struct setting *setting,
				const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	u64 value;
	int r;

	r = mp_setting_parse(setting, page, count, &value);
	if (r)
		return r;
	mutex_lock(&head->mutex);
	if (setting->is_busy(head)) {
		r = -EBUSY;
	} else {
		WRITE_ONCE(*mp_setting_value(head, setting), value);
		mp_head_kick(head);
	}
	mutex_unlock(&head->mutex);
	return r ?: count;
}

#define SETTING(_name, ...)							\
static const struct setting setting_##_name = {					\
	.offset = offsetof(struct mp_settings, _name),				\
	__VA_ARGS__								\
};										\
										\
static ssize_t mp_head_##_name##_show(struct config_item *item, char *page)	\
{										\
	return mp_setting_show(item, &setting_##_name, page);			\
}										\
										\
static ssize_t mp_head_##_name##_store(struct config_item *item,		\
				       const char *page, size_t count)		\
{										\
	return mp_setting_store(item, &setting_##_name, page, count);		\
}

SETTING(activation_timeout_ms, .is_busy = mp_never_busy, .min = 100, .max = 3600000)
CONFIGFS_ATTR(mp_head_, activation_timeout_ms);

SETTING(queue_timeout_ms, .is_busy = mp_never_busy, .max = 86400000)
CONFIGFS_ATTR(mp_head_, queue_timeout_ms);

SETTING(max_tries, .is_busy = mp_never_busy, .max = 1000)
CONFIGFS_ATTR(mp_head_, max_tries);

SETTING(failover_interval_ms, .is_busy = mp_never_busy, .max = 600000)
CONFIGFS_ATTR(mp_head_, failover_interval_ms);

SETTING(failback_delay_ms, .is_busy = mp_never_busy, .max = 86400000)
CONFIGFS_ATTR(mp_head_, failback_delay_ms);

SETTING(heartbeat_timeout_ms, .is_busy = mp_never_busy, .max = 3600000)
CONFIGFS_ATTR(mp_head_, heartbeat_timeout_ms);

SETTING(opcode, .is_busy = mp_head_has_paths, .min = 0xc0, .max = 0xff, .hex = true)
CONFIGFS_ATTR(mp_head_, opcode);

static const char * const policy_words[MP_NR_POLICIES] = {
	[MP_ACTIVE_STANDBY] = "active-standby",
	[MP_ROUND_ROBIN] = "round-robin",
};

SETTING(policy, .is_busy = mp_head_is_live, .words = policy_words, .max = MP_NR_POLICIES - 1)
CONFIGFS_ATTR(mp_head_, policy);

static const char * const failback_words[] = { "manual", "automatic" };

SETTING(failback, .is_busy = mp_never_busy, .words = failback_words, .max = 1)
CONFIGFS_ATTR(mp_head_, failback);

static ssize_t mp_head_pr_key_show(struct config_item *item, char *page)
{
	return sysfs_emit(page, "%#018llx\n", READ_ONCE(mp_to_head(item)->settings.pr_key));
}

static ssize_t mp_head_pr_key_store(struct config_item *item, const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	u64 key;
	int r;

	r = mp_config_parse_number(page, count, 0, U64_MAX, &key);
	if (r)
		return r;
	mutex_lock(&head->mutex);
	if (mp_head_has_paths(head))
		r = -EBUSY;
	else
		WRITE_ONCE(head->settings.pr_key, key);
	mutex_unlock(&head->mutex);
	return r ?: count;
}
CONFIGFS_ATTR(mp_head_, pr_key);

static ssize_t mp_head_activation_show(struct config_item *item, char *page)
{
	return sysfs_emit(page, "%s\n", READ_ONCE(mp_to_head(item)->settings.activation)->name);
}

static ssize_t mp_head_activation_store(struct config_item *item, const char *page, size_t count)
{
	const struct activation_method *method;
	struct mp_head *head = mp_to_head(item);
	char text[VALUE_LEN];
	int r = 0;

	if (mp_config_text(page, count, text, sizeof(text)) < 0)
		return -EINVAL;
	method = mp_activation_find(text);
	if (!method)
		return -EINVAL;
	mutex_lock(&head->mutex);
	if (mp_head_has_paths(head))
		r = -EBUSY;
	else
		head->settings.activation = method;
	mutex_unlock(&head->mutex);
	return r ?: count;
}
CONFIGFS_ATTR(mp_head_, activation);

static ssize_t mp_head_uuid_show(struct config_item *item, char *page)
{
	struct mp_head *head = mp_to_head(item);
	char text[MP_ID_TEXT_LEN];

	mutex_lock(&head->mutex);
	mp_identity_format(&head->settings.identity, text);
	mutex_unlock(&head->mutex);
	return sysfs_emit(page, "%s\n", text);
}

static ssize_t mp_head_uuid_store(struct config_item *item, const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	struct mp_identity identity;
	int r;

	r = mp_config_identity(page, count, &identity);
	if (r)
		return r;
	mutex_lock(&head->mutex);
	if (mp_head_has_paths(head))
		r = -EBUSY;
	else
		head->settings.identity = identity;
	mutex_unlock(&head->mutex);
	return r ?: count;
}
CONFIGFS_ATTR(mp_head_, uuid);

/* ---- Control and status attributes ---- */

static ssize_t mp_head_enable_show(struct config_item *item, char *page)
{
	struct mp_head *head = mp_to_head(item);
	bool live;

	mutex_lock(&head->mutex);
	live = mp_head_is_live(head);
	mutex_unlock(&head->mutex);
	return sysfs_emit(page, "%d\n", live);
}

static ssize_t mp_head_enable_store(struct config_item *item, const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	u64 enable;
	int r;

	r = mp_config_parse_number(page, count, 0, 1, &enable);
	if (r)
		return r;
	mutex_lock(&head->mutex);
	if (enable && !mp_head_is_live(head))
		r = mp_head_enable(head);
	else if (!enable && mp_head_is_live(head))
		mp_head_disable(head);
	mutex_unlock(&head->mutex);
	return r ? r : count;
}
CONFIGFS_ATTR(mp_head_, enable);

static ssize_t mp_head_disk_show(struct config_item *item, char *page)
{
	struct mp_head *head = mp_to_head(item);
	ssize_t len;

	mutex_lock(&head->mutex);
	len = sysfs_emit(page, "%s\n", head->disk ? head->disk->disk_name : "none");
	mutex_unlock(&head->mutex);
	return len;
}
CONFIGFS_ATTR_RO(mp_head_, disk);

static ssize_t mp_head_epoch_show(struct config_item *item, char *page)
{
	struct mp_head *head = mp_to_head(item);
	u64 epoch;

	spin_lock_irq(&head->lock);
	epoch = head->epoch;
	spin_unlock_irq(&head->lock);
	return sysfs_emit(page, "%llu\n", epoch);
}

static ssize_t mp_head_epoch_store(struct config_item *item, const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	u64 epoch;
	int r;

	r = mp_config_parse_number(page, count, 0, U64_MAX, &epoch);
	if (r)
		return r;
	spin_lock_irq(&head->lock);
	if (head->live && epoch < head->epoch)
		r = -ESTALE;
	else
		head->epoch = epoch;
	spin_unlock_irq(&head->lock);
	return r ? r : count;
}
CONFIGFS_ATTR(mp_head_, epoch);

static ssize_t mp_head_active_path_show(struct config_item *item, char *page)
{
	int len = mp_head_active_names(mp_to_head(item), page, PAGE_SIZE - 1);

	return len + sysfs_emit_at(page, len, "\n");
}

static int mp_head_request_path(struct mp_head *head, const char *name)
{
	struct mp_path *path;
	int r;

	if (!mp_head_is_live(head))
		return -ENODEV;
	if (head->round_robin)
		return -EOPNOTSUPP;
	path = mp_path_find(head, name);
	if (!path)
		return -ENOENT;
	r = mp_failover_request(path);
	mp_path_put(path);
	return r;
}

static ssize_t mp_head_active_path_store(struct config_item *item, const char *page, size_t count)
{
	struct mp_head *head = mp_to_head(item);
	char name[MP_NAME_LEN];
	int r;

	if (mp_config_text(page, count, name, sizeof(name)) <= 0)
		return -EINVAL;
	mutex_lock(&head->mutex);
	r = mp_head_request_path(head, name);
	mutex_unlock(&head->mutex);
	return r ? r : count;
}
CONFIGFS_ATTR(mp_head_, active_path);

static struct configfs_attribute *head_attrs[] = {
	&mp_head_attr_enable,
	&mp_head_attr_disk,
	&mp_head_attr_uuid,
	&mp_head_attr_policy,
	&mp_head_attr_activation,
	&mp_head_attr_activation_timeout_ms,
	&mp_head_attr_queue_timeout_ms,
	&mp_head_attr_max_tries,
	&mp_head_attr_failover_interval_ms,
	&mp_head_attr_failback,
	&mp_head_attr_failback_delay_ms,
	&mp_head_attr_heartbeat_timeout_ms,
	&mp_head_attr_opcode,
	&mp_head_attr_pr_key,
	&mp_head_attr_epoch,
	&mp_head_attr_active_path,
	NULL
};

static void mp_config_head_release(struct config_item *item)
{
	struct mp_config_head *config =
		container_of(to_config_group(item), struct mp_config_head, group);

	mp_head_put(config->head);
	kfree(config);
}

static struct configfs_item_operations head_item_ops = {
	.release = mp_config_head_release,
};

static const struct config_item_type head_type = {
	.ct_item_ops = &head_item_ops,
	.ct_attrs = head_attrs,
	.ct_owner = THIS_MODULE,
};

/* ---- The root directory ---- */

static struct config_group *mp_config_make_head(struct config_group *group, const char *name)
{
	struct mp_config_head *config;

	if (strlen(name) >= MP_NAME_LEN)
		return ERR_PTR(-ENAMETOOLONG);
	config = kzalloc(sizeof(*config), GFP_KERNEL);
	if (!config)
		return ERR_PTR(-ENOMEM);
	config->head = mp_head_create(name);
	if (!config->head) {
		kfree(config);
		return ERR_PTR(-ENOMEM);
	}
	config_group_init_type_name(&config->group, name, &head_type);
	config_group_init_type_name(&config->paths, "paths", &mp_config_paths_type);
	configfs_add_default_group(&config->paths, &config->group);
	return &config->group;
}

static void mp_config_drop_head(struct config_group *group, struct config_item *item)
{
	struct mp_head *head = mp_to_head(item);

	mutex_lock(&head->mutex);
	if (mp_head_is_live(head))
		mp_head_disable(head);
	mutex_unlock(&head->mutex);
	config_item_put(item);
}

static struct configfs_group_operations heads_group_ops = {
	.make_group = mp_config_make_head,
	.drop_item = mp_config_drop_head,
};

static ssize_t mp_heads_features_show(struct config_item *item, char *page)
{
	static const char * const methods[] = { "none", "nvme", "reservation" };
	unsigned int i;
	int len = 0;

	for (i = 0; i < MP_NR_POLICIES; i++)
		len += sysfs_emit_at(page, len, "policy=%s\n", policy_words[i]);
	for (i = 0; i < ARRAY_SIZE(methods); i++)
		if (mp_activation_find(methods[i]))
			len += sysfs_emit_at(page, len, "activation=%s\n", methods[i]);
	len += sysfs_emit_at(page, len, "failback\nresize\nheartbeat\n");
	return len;
}
CONFIGFS_ATTR_RO(mp_heads_, features);

static struct configfs_attribute *heads_attrs[] = {
	&mp_heads_attr_features,
	NULL
};

static const struct config_item_type heads_type = {
	.ct_group_ops = &heads_group_ops,
	.ct_attrs = heads_attrs,
	.ct_owner = THIS_MODULE,
};

static struct configfs_subsystem subsystem = {
	.su_group = {
		.cg_item = {
			.ci_namebuf = "nvme_mpath_ext",
			.ci_type = &heads_type,
		},
	},
};

int mp_config_register(void)
{
	config_group_init(&subsystem.su_group);
	mutex_init(&subsystem.su_mutex);
	return configfs_register_subsystem(&subsystem);
}

void mp_config_unregister(void)
{
	configfs_unregister_subsystem(&subsystem);
}
