# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(dnvmed_test EXTRA_SOURCES ../store/etcd_server.cpp DEPS dnvme_daemon)
target_include_directories(dnvmed_test PRIVATE ../store ../../cluster/daemons)
add_test(NAME dnvme_lvm_filter COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lvm_filter_test.py)
