# SPDX-License-Identifier: Apache-2.0
# Detects changes of devices, stalled connections and dead nodes.
pkg_check_modules(udev REQUIRED IMPORTED_TARGET libudev)
dnvme_add_component(daemon_monitors
    USES daemon_cluster sys_nvme_host
    LIBRARIES PkgConfig::udev)
