# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(store_test DEPS dnvme_store)
