# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)

# The version stands in VERSION at the top of the tree and nowhere else.
file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/../VERSION dnvme_version REGEX "^[0-9]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             ${CMAKE_CURRENT_SOURCE_DIR}/../VERSION)
project(dnvme VERSION ${dnvme_version} LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(CTest)
include(DnvmeCompiler)
include(DnvmeDependencies)
include(DnvmeTargets)

# What the kernel modules say; in the words of the kernel's own headers.
add_library(dnvme_uapi INTERFACE)
target_include_directories(dnvme_uapi INTERFACE ${PROJECT_SOURCE_DIR}/../include/uapi)

add_subdirectory(proto)
dnvme_add_folders(${CMAKE_CURRENT_SOURCE_DIR} lib/base lib/model lib/plan lib/plan/placement
                  lib/store lib/sys lib/scrub dnvmed dnvmectl)
if(BUILD_TESTING)
    add_subdirectory(../tools/testing/cluster/torture torture)
    add_subdirectory(../tools/testing/cluster/daemons test-daemons)
    add_subdirectory(../tools/testing/unit unit)
    add_subdirectory(../tools/testing/bench/activation bench-activation)
    add_subdirectory(../tools/testing/bench/fence bench)
    add_subdirectory(../tools/testing/bench/placement bench-placement)
    add_subdirectory(../tools/testing/bench/request bench-request)
endif()
