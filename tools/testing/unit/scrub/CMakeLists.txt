# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(scrub_test DEPS dnvme_scrub)
