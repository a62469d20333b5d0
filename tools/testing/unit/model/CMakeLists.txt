# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(model_test
    SOURCES controllers_test.cpp growth_test.cpp handover_test.cpp layout_test.cpp names_test.cpp
            old_copies_test.cpp places_test.cpp port_offset_test.cpp redundancy_test.cpp
            sense_test.cpp
    DEPS dnvme_model)
