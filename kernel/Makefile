# SPDX-License-Identifier: GPL-2.0-only
#
# make -C kernel modules KDIR=<kernel build directory>
#
# builds every module out of tree into build/modules/<kernel release>/.
# The sources are linked into that directory, so that builds for different
# kernels never share an object file. Optional variables:
#
#   DNVME_BREAK=<protection>            test only: disable one protection;
#                                       directory suffix -break-<protection>
#   DNVME_KUNIT=1                       include the KUnit suites, which run when
#                                       the module is loaded; suffix -kunit
#   DNVME_GCOV=1                        enable line coverage; suffix -gcov
#   W=1, C=2                            as in the kernel's own build

KDIR ?= /lib/modules/$(shell uname -r)/build
top := $(abspath $(CURDIR)/..)
release := $(shell sed -n 's/.*UTS_RELEASE "\(.*\)".*/\1/p' \
		$(KDIR)/include/generated/utsrelease.h 2>/dev/null)
breaks := admission drain order lease unmap exclusion activation key tag
DNVME_BREAK ?=
DNVME_KUNIT ?=
DNVME_GCOV ?=
W ?= 1
variant := $(if $(DNVME_BREAK),-break-$(DNVME_BREAK))$(if $(DNVME_KUNIT),-kunit)$(if $(DNVME_GCOV),-gcov)
out := $(top)/build/modules/$(release)$(variant)
tree := $(out)/src

kbuild = $(MAKE) -C $(KDIR) M=$(tree)/kernel W=$(W) \
	 DNVME_BREAK=$(DNVME_BREAK) DNVME_KUNIT=$(DNVME_KUNIT) \
	 DNVME_GCOV=$(DNVME_GCOV)

.PHONY: modules sparse checkpatch clean tree

modules: tree
	+@$(kbuild) modules
	@find $(tree)/kernel -name '*.ko' -exec cp -u {} $(out)/ \;

# Checks every file again, even if its object file is up to date.
sparse: tree
	+@$(kbuild) C=2 CF="-Wsparse-error" modules

# Only the links are recreated. Object files stay, for incremental builds.
tree:
	@test -n "$(release)" || \
		{ echo "error: KDIR=$(KDIR) is not a prepared kernel build directory;" \
		       "install the linux-headers package of that kernel" >&2; exit 1; }
	$(if $(filter-out $(breaks),$(DNVME_BREAK)),$(error DNVME_BREAK must be one of: $(breaks)))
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
