# SPDX-License-Identifier: Apache-2.0
# The real backend: probes the kernel and executes the steps of a plan.
dnvme_add_component(sys_executor
    USES plan_policy repair sys_blockdev sys_nvme_host)
