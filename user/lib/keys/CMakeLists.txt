# SPDX-License-Identifier: Apache-2.0
# Cluster keys, and the secrets that they wrap or derive, with OpenSSL.
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
dnvme_add_component(keys
    USES base
    LIBRARIES dnvme_records OpenSSL::Crypto ZLIB::ZLIB)
