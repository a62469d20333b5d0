# SPDX-License-Identifier: Apache-2.0
# Reads and compares the members of a leg.
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
find_package(OpenSSL REQUIRED)
dnvme_add_component(scrub
    USES model sys_dm
    LIBRARIES OpenSSL::Crypto PkgConfig::isal)
