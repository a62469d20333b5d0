# SPDX-License-Identifier: Apache-2.0
# The commands, in one folder for each noun.
# Its pkg-config file requires json-c, which only a static link needs.
find_library(DNVME_LIBNVME nvme REQUIRED)
dnvme_add_component(ctl_commands PCH dnvmectl_pch
    USES ctl_cli ctl_support keys preflight stream sys_tls
    LIBRARIES ${DNVME_LIBNVME})
