# SPDX-License-Identifier: Apache-2.0
# The loop of the elected leader, which records the decisions of ha and rebalance.
dnvme_add_component(daemon_leader
    USES daemon_tasks)
