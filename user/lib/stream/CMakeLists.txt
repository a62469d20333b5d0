# SPDX-License-Identifier: Apache-2.0
# The stream format of snapshot export and import, and its copying from and to a block device.
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
dnvme_add_component(stream
    USES base
    LIBRARIES dnvme_proto OpenSSL::Crypto ZLIB::ZLIB)
