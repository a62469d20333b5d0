# SPDX-License-Identifier: Apache-2.0
# Moves members between disks: node drain, node rebalance and automatic rebuilds.
dnvme_add_component(daemon_rebalance
    USES daemon_ha)
