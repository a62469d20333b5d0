# SPDX-License-Identifier: Apache-2.0
# The NVMe host: connections to other nodes, and the heads of nvme-mpath-ext.
dnvme_add_component(sys_nvme_host
    USES sys_backend sys_tls)
