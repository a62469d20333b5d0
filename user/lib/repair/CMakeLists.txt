# SPDX-License-Identifier: Apache-2.0
# Restores the damaged blocks of members with checksums from the other members of their leg.
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
find_package(OpenSSL REQUIRED)
dnvme_add_component(repair
    USES model sys_dm
    LIBRARIES OpenSSL::Crypto PkgConfig::isal)
