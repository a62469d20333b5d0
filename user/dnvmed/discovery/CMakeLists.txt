# SPDX-License-Identifier: Apache-2.0
# The NVMe discovery controller. Nothing here may use the state thread.
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
dnvme_add_component(daemon_discovery
    USES daemon_status
    LIBRARIES PkgConfig::isal)
