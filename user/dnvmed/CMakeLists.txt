# SPDX-License-Identifier: Apache-2.0
# The dnvmed program: start-up and the choice of the backend.
dnvme_add_component(daemon
    USES daemon_api sim sys_executor)

dnvme_add_program(dnvmed SOURCES main.cpp DEPS dnvme_daemon)
# A plan consists of thousands of small strings. With the C library's allocator, they take a quarter
# of the daemon's CPU time. Sanitizers have their own allocator.
if(NOT DNVME_SANITIZE)
    find_library(DNVME_MIMALLOC mimalloc REQUIRED)
    target_link_libraries(dnvmed PRIVATE ${DNVME_MIMALLOC})
endif()
