# SPDX-License-Identifier: Apache-2.0
# Physical disks: labels, signatures, users and zeroing. Also the sources of imports.
pkg_check_modules(blkid REQUIRED IMPORTED_TARGET blkid)
pkg_check_modules(mount REQUIRED IMPORTED_TARGET mount)
find_library(DNVME_LIBNVME nvme REQUIRED)
dnvme_add_component(sys_blockdev
    USES sys_backend sys_nvme_host
    LIBRARIES ${DNVME_LIBNVME} PkgConfig::blkid PkgConfig::mount)
