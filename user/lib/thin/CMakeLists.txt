# SPDX-License-Identifier: Apache-2.0
# Reads, checks and repairs the metadata of thin pools with thin-provisioning-tools.
find_package(EXPAT REQUIRED)
dnvme_add_component(thin
    USES model sys_dm
    LIBRARIES EXPAT::EXPAT)
