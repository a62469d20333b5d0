# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(simulation_test DEPS dnvme_daemon)
add_test(NAME simulation.year COMMAND simulation_test --gtest_filter=Space.Churn*)
set_tests_properties(simulation.year PROPERTIES LABELS full ENVIRONMENT DNVME_TEST_DAYS=365)
