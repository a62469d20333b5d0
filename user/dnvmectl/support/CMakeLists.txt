# SPDX-License-Identifier: Apache-2.0
# The contents of a support bundle, and the rules that keep secrets out of it.
pkg_check_modules(libarchive REQUIRED IMPORTED_TARGET libarchive)
dnvme_add_component(ctl_support
    USES sys_os
    LIBRARIES dnvme_records PkgConfig::libarchive)
