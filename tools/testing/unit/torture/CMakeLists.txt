# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(torture_test DEPS dnvme_torture_checker)
