# SPDX-License-Identifier: Apache-2.0
dnvme_add_library(dnvme_placement
    SOURCES attempt.cpp check.cpp draft.cpp free_space.cpp inventory.cpp mirrors.cpp
            outlook.cpp pinned.cpp place.cpp place_one.cpp rebalance.cpp selector.cpp shortage.cpp
            shortlist.cpp spread.cpp
    DEPS dnvme_base)
