# SPDX-License-Identifier: Apache-2.0
# Reconciles the kernel of this node with the store, and runs scrubs.
dnvme_add_component(daemon_agent
    USES daemon_runtime planner scheduler scrub sys_backend)
