# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(placement_test DEPS dnvme_placement)
