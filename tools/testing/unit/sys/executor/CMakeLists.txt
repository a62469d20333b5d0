# SPDX-License-Identifier: Apache-2.0
# Runs in guests only: tools/testing/vm/dnvme-vm run --disks 4 -- build/user/bin/dnvme_sys_vm_test
add_executable(dnvme_sys_vm_test vm_cut_test.cpp vm_hang_test.cpp vm_node.cpp vm_test.cpp)
dnvme_setup(dnvme_sys_vm_test)
target_include_directories(dnvme_sys_vm_test PRIVATE .. ../../common)
target_link_libraries(dnvme_sys_vm_test PRIVATE dnvme_sys_executor dnvme_planner dnvme_scheduler
                      GTest::gmock)
dnvme_share_pch(dnvme_sys_vm_test dnvme_test_pch)
