# SPDX-License-Identifier: Apache-2.0
# What dnvmectl does on a host: connections, heads, md arrays, configuration files and the host
# service. The CSI driver uses it too.
# The pkg-config file of libnvme requires json-c, which only a static link needs.
find_library(DNVME_LIBNVME nvme REQUIRED)
pkg_check_modules(udev REQUIRED IMPORTED_TARGET libudev)
dnvme_add_component(ctl_host PCH dnvmectl_pch
    USES ctl_cli keys sys_nvme_host sys_tls thin
    LIBRARIES ${DNVME_LIBNVME} PkgConfig::udev)
