# SPDX-License-Identifier: Apache-2.0
# Failover policy: decides when a volume changes its owner, and which standby gets it.
dnvme_add_component(daemon_ha
    USES daemon_health)
