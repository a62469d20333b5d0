# SPDX-License-Identifier: Apache-2.0
# Runs in guests only: tools/testing/bench/bench-fence
add_executable(dnvme_fence_bench devices.cpp load.cpp main.cpp rounds.cpp)
dnvme_setup(dnvme_fence_bench)
target_link_libraries(dnvme_fence_bench PRIVATE dnvme_sys_executor dnvme_planner)
dnvme_share_pch(dnvme_fence_bench dnvme_pch)
