# SPDX-License-Identifier: Apache-2.0
# The interface between the daemon and the kernel. sys/executor and sim implement it.
dnvme_add_component(sys_backend
    USES sys_nvmet)
