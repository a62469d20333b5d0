# SPDX-License-Identifier: Apache-2.0
# tools/testing/bench/bench-user
find_package(benchmark REQUIRED)

add_executable(dnvme_request_bench main.cpp node.cpp)
dnvme_setup(dnvme_request_bench)
target_link_libraries(dnvme_request_bench PRIVATE dnvme_daemon benchmark::benchmark)
# The allocator of dnvmed, where that has one of its own.
target_link_libraries(dnvme_request_bench PRIVATE ${DNVME_MIMALLOC})
