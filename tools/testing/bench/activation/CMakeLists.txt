# SPDX-License-Identifier: Apache-2.0
# Runs in guests only: tools/testing/bench/bench-failover
add_executable(dnvme_activation_bench main.cpp office.cpp targets.cpp)
dnvme_setup(dnvme_activation_bench)
target_link_libraries(dnvme_activation_bench PRIVATE dnvme_sys_executor dnvme_planner)
dnvme_share_pch(dnvme_activation_bench dnvme_pch)
