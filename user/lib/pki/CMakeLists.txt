# SPDX-License-Identifier: Apache-2.0
# Keys and X.509 certificates, with OpenSSL.
find_package(OpenSSL REQUIRED)
dnvme_add_component(pki
    USES base
    LIBRARIES OpenSSL::Crypto)
