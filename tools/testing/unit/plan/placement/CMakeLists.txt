# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(placement_test
    SOURCES free_space_test.cpp inventory_test.cpp optimum.cpp pinned_test.cpp
            place_one_test.cpp place_test.cpp property_test.cpp rebalance_test.cpp rules.cpp
            selector_test.cpp world.cpp
    DEPS dnvme_placement)
