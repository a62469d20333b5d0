# SPDX-License-Identifier: Apache-2.0
#
# The entry point for building and testing dnvme. A comment after two hashes makes a line of `make help`.

KDIR ?=#        a kernel build directory, instead of those of both stock kernels
KERNEL ?= 6.12#  the stock kernel of `make vm` and the demos: 6.1 or 6.12; `make bench`: both, or this
TIER ?= check#  the tier of `make check`: check, full or soak
TESTS ?=#       `make check`: only tests whose name matches one of these regular expressions
FEATURE ?=#     `make check`: only tests of these features; see tools/testing/features
STEPS ?=#       `make check`: only tests of these steps, such as "lint unit"
LIST ?=#        `make check LIST=1` lists the selected tests instead of running them
SOAK  ?=#       what `make soak` runs, such as fence-6.12, instead of everything
SANITIZE ?=#    address or thread: user space with that sanitizer, in a folder of its own
JOBS  ?= $(shell nproc)

clang      := $(findstring clang,$(notdir $(CXX)))
user-build := build/user$(if $(clang),-clang)$(if $(SANITIZE),-$(SANITIZE))
# On both stock kernels and with a report, unless one is named.
bench-options := $(if $(filter file,$(origin KERNEL)),--report,--kernel $(KERNEL))
# Where more guests are busy than there are processors: no thread of an emulator pushes another
# one aside for each packet. That saves a seventh of their time.
crowded := chrt --batch 0
# "value" keeps the dollar signs of regular expressions.
test-selection = $(foreach pattern,$(value TESTS),--name '$(subst ','\'',$(pattern))') \
	$(addprefix --feature ,$(FEATURE)) $(if $(filter-out 0,$(LIST)),--list)

export DESTDIR RELEASE
# Only root has depmod, mkfs and dkms in its default path.
export PATH := $(PATH):/usr/sbin:/sbin
MAKEFLAGS += --no-print-directory
.DEFAULT_GOAL := help

help: ## what can be made
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' Makefile | expand -t 18
	@echo
	@echo "Variables:"
	@sed -n 's/^\([A-Z]*\) *?=[^#]*# */\1\t/p' Makefile | expand -t 18
	@echo "CXX               the C++ compiler; clang++ builds in build/user-clang"

packages:
	@tools/setup/install-packages

setup: packages ## install the Debian packages that are missing, fetch kernel headers (root or sudo)
	@tools/setup/stock-kernel fetch

# A warning is an error with the compiler that the stock kernels come with, not with every other.
modules: setup ## build the kernel modules for both stock kernels, or for KDIR=
ifdef KDIR
	@$(MAKE) -C kernel modules KDIR=$(KDIR) -j$(JOBS)
else
	@set -e; kdirs=$$(tools/setup/stock-kernel kdirs); for kdir in $$kdirs; do \
		echo "modules for $$kdir"; \
		$(MAKE) -C kernel modules KDIR=$$kdir STRICT=1 -j$(JOBS); \
	done
endif

configure-user: packages
	@cmake -S user -B $(user-build) -G Ninja -DCMAKE_CXX_COMPILER=$(CXX) --log-level=WARNING \
		-DDNVME_SANITIZE=$(SANITIZE) -DBUILD_TESTING=ON

user: configure-user ## build the programs and their tests
	@cmake --build $(user-build) --parallel $(JOBS)

programs: configure-user ## build dnvmed, dnvmectl and dnvme-csi only
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvmed dnvmectl dnvme-csi

guest-programs: configure-user
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvmed dnvmectl dnvme-csi dnvme-torture \
		dnvmed-mortal dnvmed-unfenced dnvmed-unpaused

cross-arm64: packages ## cross-compile the modules for Debian 13's arm64 kernel, dnvmed and dnvmectl
	@JOBS=$(JOBS) tools/testing/cross-arm64

docs: packages ## build the manual, into build/docs
	@tools/testing/checks/docs

install: ## install what was built, for the running kernel (as root; DESTDIR=, RELEASE=)
	@tools/setup/install-dnvme

deb: ## build the Debian packages, into build/packages
	@JOBS=$(JOBS) tools/setup/build-packages deb

rpm: ## build the RPM packages, into build/packages
	@JOBS=$(JOBS) tools/setup/build-packages rpm

vm: modules programs ## a shell in a virtual machine that has the modules and programs (KERNEL=)
	@tools/testing/vm/dnvme-vm shell --kernel $(KERNEL)

prepare-demo:
	@tools/testing/cluster/prepare-demo $(KERNEL) $(JOBS)

demo: prepare-demo ## a volume in use survives the loss of nodes, and is recovered from a snapshot
	@DNVME_TEST_BIN=build/demo/bin $(crowded) tools/testing/cluster/demo --kernel $(KERNEL)

demo-hazard: prepare-demo ## a late write that destroys a newer one: without dnvme, and with it
	@DNVME_TEST_BIN=build/demo/bin tools/testing/cluster/demo-hazard --kernel $(KERNEL)

demo-migration: prepare-demo ## a mounted file system moves from one cluster to another
	@DNVME_TEST_BIN=build/demo/bin $(crowded) tools/testing/cluster/demo-migration --kernel $(KERNEL)

unit: user ## run all C++ unit and golden tests with ctest (CXX=, SANITIZE=)
	@ctest --test-dir $(user-build) --output-on-failure --parallel $(JOBS)

kunit: setup ## run the KUnit suites of the modules on the debug kernel, with line coverage
	@tools/testing/vm/dnvme-vm kunit

selftests: ## run the tests of the modules in virtual machines, on both stock kernels
	@tools/testing/run-check --tier full $(test-selection) selftests-6.1 selftests-6.12

lint: ## run all lint tools, including the slow analyzers
	@tools/testing/run-check --tier full $(test-selection) lint sparse analysis

check: ## build everything and run the tests of CI (TIER=, TESTS=, FEATURE=, STEPS=, LIST=)
	@$(crowded) tools/testing/run-check --tier '$(TIER)' $(test-selection) $(STEPS)

check-full: ## the same with TIER=full: adds the debug kernel, slow analyzers and more cluster tests
	@$(crowded) tools/testing/run-check --tier full $(test-selection) $(STEPS)

check-upgrade: ## only the rolling upgrade from the last release, which is part of check-full
	@$(crowded) tools/testing/run-check --tier full $(test-selection) upgrade

bench: bench-kernel bench-fence bench-failover bench-activation bench-cluster bench-losses bench-reads bench-create bench-snapshot bench-volume ## what dnvme costs (KERNEL=)

bench-kernel: modules ## count the instructions of a write (KERNEL=)
	@tools/testing/bench/bench-kernel $(bench-options)

bench-fence: modules configure-user ## time fences beside stock device-mapper (KERNEL=)
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvme_fence_bench
	@tools/testing/bench/bench-fence $(bench-options)

bench-failover: modules configure-user ## time failovers of one head and of 64 (KERNEL=)
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvme_activation_bench
	@tools/testing/bench/bench-failover $(bench-options)

bench-activation: modules programs ## time failovers of one head and of 64 with dnvmed (KERNEL=)
	@$(crowded) tools/testing/bench/bench-activation $(bench-options)
	@tools/testing/bench/bench-activation --counting $(bench-options)

bench-cluster: modules programs ## time what people wait for in a cluster (KERNEL=)
	@$(crowded) tools/testing/bench/bench-cluster $(bench-options)

bench-losses: modules programs ## time what a host waits for an owner that is lost (KERNEL=)
	@tools/testing/bench/bench-losses $(bench-options)

bench-reads: modules programs ## count reads with and without confirm_reads (KERNEL=)
	@tools/testing/bench/bench-reads $(bench-options)

bench-create: modules programs ## time a new volume beside many others (KERNEL=)
	@$(crowded) tools/testing/bench/bench-create $(bench-options)

bench-snapshot: modules programs ## count the pause of a snapshot, and the cost of the 200th (KERNEL=)
	@tools/testing/bench/bench-snapshot $(bench-options)

bench-volume: modules programs ## count the I/O costs of a whole volume, and predict its IOPS (KERNEL=)
	@set -e; for step in debian13 modules-trixie user-debian13; do tools/testing/steps/$$step; done
	@tools/testing/bench/bench-volume --kernel $(KERNEL)

bench-scale: programs ## time requests among 100 simulated nodes with 10000 volumes (ARGS=)
	@tools/testing/bench/bench-scale $(ARGS)

bench-placement: configure-user ## time the placement of a volume among 100000
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvme_placement_bench
	@tools/testing/bench/bench-user placement --report

bench-request: configure-user ## time what dnvmed itself does for a request
	@cmake --build $(user-build) --parallel $(JOBS) --target dnvme_request_bench
	@tools/testing/bench/bench-user request --report

soak: modules user ## run what takes too long for check-full, and print the results
	@tools/testing/soak $(SOAK)

clean: ## remove everything that was built (the cache stays)
	rm -rf build

.PHONY: help packages setup modules configure-user user programs guest-programs cross-arm64 docs install deb rpm vm prepare-demo demo demo-hazard demo-migration unit kunit selftests lint check check-full check-upgrade bench bench-kernel bench-fence bench-failover bench-activation bench-cluster bench-losses bench-reads bench-create bench-snapshot bench-volume bench-scale bench-placement bench-request soak clean
