# SPDX-License-Identifier: Apache-2.0
# Device-mapper: tables, status, events, fencing and the dm-raid superblock.
pkg_check_modules(devmapper REQUIRED IMPORTED_TARGET devmapper)
dnvme_add_component(sys_dm
    USES sys_os plan_actions
    LIBRARIES PkgConfig::devmapper)
