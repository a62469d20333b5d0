# SPDX-License-Identifier: Apache-2.0
# Moves members between disks: node drain, node rebalance, automatic rebuilds and conversions.
dnvme_add_component(daemon_rebalance
    USES daemon_ha)
