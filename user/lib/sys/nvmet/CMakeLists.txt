# SPDX-License-Identifier: Apache-2.0
# The NVMe target: its configuration in configfs, and the devices of nvmet-mpath-ext.
dnvme_add_component(sys_nvmet
    USES sys_dm sys_transport plan_policy)
