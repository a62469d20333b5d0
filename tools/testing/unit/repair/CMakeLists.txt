# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(repair_test DEPS dnvme_repair)
