# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(scrub_test SOURCES step_test.cpp DEPS dnvme_scrub)
