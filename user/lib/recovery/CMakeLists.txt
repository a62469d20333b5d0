# SPDX-License-Identifier: Apache-2.0
# The copies of the records on the disks, and the recovery of a lost store from them.
find_package(ZLIB REQUIRED)
dnvme_add_component(recovery
    USES store sys_backend
    LIBRARIES ZLIB::ZLIB)
