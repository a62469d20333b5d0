# SPDX-License-Identifier: Apache-2.0
# Local addresses, established TCP connections and reachability probes.
pkg_check_modules(mnl REQUIRED IMPORTED_TARGET libmnl)
dnvme_add_component(sys_transport
    USES sys_os plan_state
    LIBRARIES PkgConfig::mnl)
