# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(lives_test
    SOURCES chance.cpp cluster.cpp data_path.cpp ledger.cpp life.cpp lives_test.cpp machine.cpp
            requests.cpp bad_input_test.cpp spoil.cpp
    DEPS dnvme_daemon)
