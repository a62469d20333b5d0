# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(sim_test DEPS dnvme_sim dnvme_planner)
