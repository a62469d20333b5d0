# SPDX-License-Identifier: Apache-2.0
# Configuration, the identity of the node, and the event loop of the state thread.
find_package(CLI11 REQUIRED)
pkg_check_modules(systemd REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(tomlplusplus REQUIRED IMPORTED_TARGET tomlplusplus)
dnvme_add_component(daemon_runtime
    USES store sys_os
    LIBRARIES dnvme_proto CLI11::CLI11 PkgConfig::systemd PkgConfig::tomlplusplus)
