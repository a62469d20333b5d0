# SPDX-License-Identifier: Apache-2.0
# One folder for each part of user/, named as there; lives/ has all of them together.

# Tests are compiled more often than they run long: this takes g++ half as much time.
add_compile_options($<$<CONFIG:RelWithDebInfo>:-O0>)

dnvme_add_pch(dnvme_test_pch DEPS dnvme_records fmt::fmt GTest::gmock
    HEADERS <gmock/gmock.h> <gtest/gtest.h> <map> <string> <vector> <tl/expected.hpp>
            <dnvme/v1/records.pb.h>)

add_library(jitter MODULE jitter.cpp)
target_compile_options(jitter PRIVATE -fPIC)  # behind the -fPIE that everything gets

dnvme_add_folders(${CMAKE_CURRENT_SOURCE_DIR} base model plan plan/placement store sys scrub
                  dnvmed lives dnvmectl torture)
