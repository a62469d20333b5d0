# SPDX-License-Identifier: Apache-2.0
# Reads the metadata of running thin pools with thin-provisioning-tools.
find_package(EXPAT REQUIRED)
dnvme_add_component(thin
    USES model sys_dm
    LIBRARIES EXPAT::EXPAT)
