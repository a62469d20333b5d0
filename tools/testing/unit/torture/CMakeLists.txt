# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(torture_test
    SOURCES block_choice_test.cpp checker_test.cpp history_test.cpp property_test.cpp stamp_test.cpp
    DEPS dnvme_torture_checker)
