// SPDX-License-Identifier: GPL-2.0-only
/*
 * The core of KUnit (lib/kunit/test.c), adapted to a kernel without CONFIG_KUNIT.
 *
 * Such a kernel lacks task_struct::kunit_test, and its module loader does not look for suites.
 * Static stubs, KUnit devices, suite filters and kunit_get_current_test() are not available.
 */

/* The headers must see the real configuration, so they come before the overrides below. */
#include <kunit/test.h>
#include <kunit/attributes.h>
#include <kunit/resource.h>
#include <kunit/test-bug.h>
#include <linux/jump_label.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/sched.h>
#include <linux/sched/debug.h>

/* Replaces the task in "current->kunit_test". KUnit runs one test at a time. */
static struct {
	struct kunit *kunit_test;
} stock_task;
#undef current
#define current (&stock_task)

/* With CONFIG_KUNIT, these are built into the kernel. */
DEFINE_STATIC_KEY_FALSE(kunit_running);
static struct {
	void *fail_current_test;
	void *get_static_stub_address;
} kunit_hooks;

#define CONFIG_KUNIT_MODULE 1
#define CONFIG_KUNIT_DEFAULT_ENABLED 1
/* Omits the module notifier of test.c, which needs module::kunit_suites. */
#undef CONFIG_MODULES

#include "test.c"

/* kunit_test_suites() defines an array of suite pointers under this name, followed by a number. */
#define STOCK_SUITES_SYMBOL "__UNIQUE_ID_array"

/* Runs the suites of a module after its init function, as the kernel does with CONFIG_KUNIT. */
static int stock_module_notify(struct notifier_block *nb, unsigned long state, void *data)
{
	const struct module *mod = data;
	const struct mod_kallsyms *symbols = mod->kallsyms;
	const Elf_Sym *sym;

	if (state != MODULE_STATE_LIVE)
		return NOTIFY_DONE;
	for (sym = symbols->symtab; sym < symbols->symtab + symbols->num_symtab; sym++) {
		if (str_has_prefix(symbols->strtab + sym->st_name, STOCK_SUITES_SYMBOL))
			__kunit_test_suites_init((struct kunit_suite **)sym->st_value,
						 sym->st_size / sizeof(struct kunit_suite *));
	}
	return NOTIFY_OK;
}

static struct notifier_block stock_module_notifier = { .notifier_call = stock_module_notify };

/* test.c calls the next two functions when this module is loaded and unloaded. */
int kunit_bus_init(void)
{
	return register_module_notifier(&stock_module_notifier);
}

void kunit_bus_shutdown(void)
{
	unregister_module_notifier(&stock_module_notifier);
}

void kunit_free_boot_suites(void)
{
}

void *__kunit_get_static_stub_address_impl(struct kunit *test, void *real_fn_addr)
{
	return NULL;
}
