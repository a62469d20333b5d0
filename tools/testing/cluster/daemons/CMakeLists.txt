# SPDX-License-Identifier: Apache-2.0
# dnvmed-unfenced: for the tests that must fail without fencing.
dnvme_add_program(dnvmed-unfenced SOURCES unfenced/main.cpp unfenced/unfenced_kernel.cpp
    DEPS dnvme_daemon)
target_include_directories(dnvmed-unfenced PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
# dnvmed-mortal: dies at the step that a test names.
dnvme_add_program(dnvmed-mortal SOURCES mortal/main.cpp DEPS dnvme_daemon)
target_include_directories(dnvmed-mortal PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
# dnvmed-unpaused: for the test that must fail if a snapshot does not pause I/O.
dnvme_add_program(dnvmed-unpaused SOURCES unpaused/main.cpp DEPS dnvme_daemon)
target_include_directories(dnvmed-unpaused PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
