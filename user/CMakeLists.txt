# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 3.25)

# The file VERSION at the top of the tree is the only source of the version.
file(STRINGS ${CMAKE_CURRENT_SOURCE_DIR}/../VERSION dnvme_version REGEX "^[0-9]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             ${CMAKE_CURRENT_SOURCE_DIR}/../VERSION)
project(dnvme VERSION ${dnvme_version} LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_CURRENT_SOURCE_DIR}/cmake)
include(CTest)
include(DnvmeCompiler)
include(DnvmeDependencies)
include(DnvmeTargets)

# The user-space API of the kernel modules.
add_library(dnvme_uapi INTERFACE)
target_include_directories(dnvme_uapi INTERFACE ${PROJECT_SOURCE_DIR}/../include/uapi)

add_subdirectory(proto)
# The components, lowest layer first. A component can use only those before it.
foreach(folder
        lib/base lib/keys lib/model lib/plan/state lib/plan/layers
        lib/placement lib/scheduler lib/store lib/format0
        lib/plan/actions lib/plan/policy lib/plan/desired lib/plan/planner
        lib/sys/os lib/sys/transport lib/sys/tls lib/sys/dm lib/sys/nvmet lib/sys/backend
        lib/sys/nvme_host lib/sys/blockdev lib/repair lib/sys/executor
        lib/sim lib/recovery lib/scrub lib/thin lib/stream lib/pki lib/client lib/host
        lib/preflight
        dnvmed/runtime dnvmed/inspector dnvmed/healing dnvmed/agent dnvmed/health dnvmed/cluster
        dnvmed/monitors dnvmed/ha dnvmed/rebalance dnvmed/status dnvmed/operations dnvmed/transfer
        dnvmed/tasks dnvmed/leader dnvmed/migration dnvmed/monitoring dnvmed/discovery dnvmed/core
        dnvmed/membership dnvmed/access dnvmed/api dnvmed
        dnvmectl/output dnvmectl/cli dnvmectl/support dnvmectl/commands dnvmectl
        csi)
    add_subdirectory(${folder})
endforeach()

if(BUILD_TESTING)
    add_subdirectory(../tools/testing/cluster/torture torture)
    add_subdirectory(../tools/testing/cluster/daemons test-daemons)
    add_subdirectory(../tools/testing/unit unit)
    add_subdirectory(../tools/testing/fuzz fuzz EXCLUDE_FROM_ALL)
    add_subdirectory(../tools/testing/bench/activation bench-activation)
    add_subdirectory(../tools/testing/bench/fence bench)
    add_subdirectory(../tools/testing/bench/placement bench-placement)
    add_subdirectory(../tools/testing/bench/request bench-request)
endif()
