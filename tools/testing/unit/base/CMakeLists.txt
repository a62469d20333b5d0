# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(base_test DEPS dnvme_base)
