# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(sys_test
    SOURCES aside_test.cpp block_users_test.cpp command_device_test.cpp disk_label_test.cpp dm_refs_test.cpp
            dm_text_test.cpp fake_nvmet.cpp fence_all_test.cpp
            head_configfs_test.cpp initiator_test.cpp nvmet_configfs_test.cpp
            peers_test.cpp pieces_test.cpp raid_superblock_test.cpp run_beside_test.cpp samples.cpp sim_test.cpp
            settling_test.cpp slow_steps_test.cpp stalls_test.cpp
    DEPS dnvme_sys)
# For that file alone: what has the path of the tree in it, no other clone takes from ccache.
set_source_files_properties(samples.cpp PROPERTIES COMPILE_DEFINITIONS
                            DNVME_SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/samples")

# Runs in guests only: tools/testing/vm/dnvme-vm run --disks 4 -- build/user/bin/dnvme_sys_vm_test
add_executable(dnvme_sys_vm_test vm_cut_test.cpp vm_hang_test.cpp vm_node.cpp vm_test.cpp)
dnvme_setup(dnvme_sys_vm_test)
target_include_directories(dnvme_sys_vm_test PRIVATE ../common)
target_link_libraries(dnvme_sys_vm_test PRIVATE dnvme_sys GTest::gmock)
dnvme_share_pch(dnvme_sys_vm_test dnvme_test_pch)
