# SPDX-License-Identifier: GPL-2.0-only
#
# make -C kernel modules KDIR=<kernel build directory>
#
# builds every module out of tree into build/modules/<kernel release>/. Each
# module is built on its own, so one that fails does not stop the others.
# The sources are linked into that directory, so that builds for different
# kernels never share an object file. Optional variables:
#
#   MODULE=<name>                       only dm-dnvme, nvme-mpath-ext or
#                                       nvmet-mpath-ext
#   STRICT=1                            more warnings, and each is an error
#   DNVME_BREAK=<protection>            test only: disable one protection;
#                                       directory suffix -break-<protection>
#   DNVME_KUNIT=1                       include the KUnit suites, which run when
#                                       the module is loaded; suffix -kunit
#   DNVME_GCOV=1                        enable line coverage; suffix -gcov
#   ARCH=, C=2                          as in the kernel's own build

KDIR ?= /lib/modules/$(shell uname -r)/build
top := $(abspath $(CURDIR)/..)
release := $(shell sed -n 's/.*UTS_RELEASE "\(.*\)".*/\1/p' \
		$(KDIR)/include/generated/utsrelease.h 2>/dev/null)
breaks := admission drain order lease unmap exclusion checksum mark state sequence reuse \
	  duplicate stable activation key tag authentication
DNVME_BREAK ?=
DNVME_KUNIT ?=
DNVME_GCOV ?=
STRICT ?=
variant := $(if $(DNVME_BREAK),-break-$(DNVME_BREAK))$(if $(DNVME_KUNIT),-kunit)$(if $(DNVME_GCOV),-gcov)
out := $(top)/build/modules/$(release)$(variant)
tree := $(out)/src

directory-dm-dnvme := dm-dnvme
directory-nvme-mpath-ext := nvme-mpath-ext/host
directory-nvmet-mpath-ext := nvme-mpath-ext/target
directory-helpers := nvme-mpath-ext/tests
all-modules := dm-dnvme nvme-mpath-ext nvmet-mpath-ext

# DNVME_BREAK selects the module that has this protection, and the helpers of its tests.
ifeq ($(DNVME_BREAK),)
MODULE ?= $(all-modules)
else ifeq ($(DNVME_BREAK),activation)
MODULE ?= nvme-mpath-ext helpers
else ifneq ($(filter key tag,$(DNVME_BREAK)),)
MODULE ?= nvme-mpath-ext
else ifeq ($(DNVME_BREAK),authentication)
MODULE ?= nvmet-mpath-ext
else
MODULE ?= dm-dnvme
endif

.PHONY: modules $(all-modules) helpers checkpatch clean tree

modules: tree
	$(if $(filter-out $(all-modules) helpers,$(MODULE)),$(error MODULE must be one of: $(all-modules)))
	+@$(MAKE) --no-print-directory --keep-going $(MODULE)

# Kbuild must not inherit --keep-going or MODULE. A module that fails leaves no older build behind.
$(all-modules) helpers:
	+@$(MAKE) -S -C $(KDIR) M=$(tree)/kernel/$(directory-$@) MODULE= \
		$(if $(STRICT),W=1 KCFLAGS=-Werror) DNVME_BREAK=$(DNVME_BREAK) \
		DNVME_KUNIT=$(DNVME_KUNIT) DNVME_GCOV=$(DNVME_GCOV) modules || \
		{ rm -f $(out)/$@.ko; exit 1; }
	@cp -u $(tree)/kernel/$(directory-$@)/*.ko $(out)/

# Only the links are recreated. Object files stay, for incremental builds.
tree:
	@test -n "$(release)" || \
		{ echo "error: KDIR=$(KDIR) is not a prepared kernel build directory;" \
		       "install the linux-headers package of that kernel" >&2; exit 1; }
	$(if $(filter-out $(breaks),$(DNVME_BREAK)),$(error DNVME_BREAK must be one of: $(breaks)))
	$(if $(shell printf '%s\n' 6.1 $(release) | sort -CV || echo old),\
		$(error Linux $(release) is too old: dnvme needs 6.1 or later))
	@mkdir -p $(tree)
	@find $(tree) -type l -delete
	@cp -as $(top)/kernel $(top)/include $(tree)/

# CHECKPATCH is scripts/checkpatch.pl of a kernel source tree.
checkpatch:
	@test -n "$(CHECKPATCH)" || \
		{ echo "error: set CHECKPATCH to scripts/checkpatch.pl of a kernel source tree" >&2; exit 1; }
	@cd $(top) && find kernel include/uapi -name '*.[ch]' -print0 | sort -z | \
		xargs -0 $(CHECKPATCH) --no-tree --strict --terse --file

clean:
	@rm -rf $(out)
