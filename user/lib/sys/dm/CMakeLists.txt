# SPDX-License-Identifier: Apache-2.0
# Device-mapper: tables, status, events, fencing and the dm-raid superblock.
pkg_check_modules(devmapper REQUIRED IMPORTED_TARGET devmapper)
pkg_check_modules(keyutils REQUIRED IMPORTED_TARGET libkeyutils)
dnvme_add_component(sys_dm
    USES sys_os plan_actions
    LIBRARIES PkgConfig::devmapper PkgConfig::keyutils)
