# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(plan_test DEPS dnvme_planner dnvme_scheduler dnvme_sim)
set_source_files_properties(golden_test.cpp PROPERTIES COMPILE_DEFINITIONS
                            DNVME_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")
