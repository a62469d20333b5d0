# SPDX-License-Identifier: Apache-2.0
dnvme_add_test(thin_test DEPS dnvme_daemon_inspector)
