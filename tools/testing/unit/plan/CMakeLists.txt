# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(plan_test
    SOURCES activation_test.cpp apart_world.cpp batch_test.cpp check_test.cpp
            coincidences_test.cpp describe_test.cpp desired_test.cpp fronts_test.cpp
            golden_test.cpp heads_test.cpp kernel_rules.cpp members_test.cpp growth_test.cpp
            handover_test.cpp leg_paths_test.cpp normalise_test.cpp owner_test.cpp parity_test.cpp
            place_legs_test.cpp plan_test.cpp planned_change_test.cpp portals_test.cpp
            property_test.cpp random_cluster.cpp restart_test.cpp sample.cpp spread_test.cpp
            spread_world.cpp nodes_test.cpp world.cpp size_rules.cpp
    DEPS dnvme_plan)
set_source_files_properties(golden_test.cpp PROPERTIES COMPILE_DEFINITIONS
                            DNVME_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden")
