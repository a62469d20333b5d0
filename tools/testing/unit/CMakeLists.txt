# SPDX-License-Identifier: Apache-2.0
# The folders mirror the components of user/. simulation/ tests all of them together.

# Tests are compiled more often than they run long: this takes g++ half as much time.
add_compile_options($<$<CONFIG:RelWithDebInfo>:-O0>)

dnvme_add_pch(dnvme_test_pch DEPS dnvme_records fmt::fmt GTest::gmock
    HEADERS <gmock/gmock.h> <gtest/gtest.h> <map> <string> <vector> <tl/expected.hpp>
            <dnvme/v1/records.pb.h>)

add_library(jitter MODULE jitter.cpp)
target_compile_options(jitter PRIVATE -fPIC)  # behind the -fPIE that everything gets

foreach(folder base model placement store format0 plan sys sim recovery repair scrub thin stream
        preflight dnvmed simulation dnvmectl drivers torture)
    add_subdirectory(${folder})
endforeach()
