# SPDX-License-Identifier: Apache-2.0
# Physical disks: labels, signatures, users and zeroing.
pkg_check_modules(blkid REQUIRED IMPORTED_TARGET blkid)
pkg_check_modules(mount REQUIRED IMPORTED_TARGET mount)
dnvme_add_component(sys_blockdev
    USES sys_backend
    LIBRARIES PkgConfig::blkid PkgConfig::mount)
