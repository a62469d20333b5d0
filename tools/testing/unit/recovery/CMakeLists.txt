# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(recovery_test DEPS dnvme_recovery dnvme_sim)
