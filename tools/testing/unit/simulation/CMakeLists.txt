# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(simulation_test DEPS dnvme_daemon)
