# SPDX-License-Identifier: Apache-2.0
# The status that each node publishes, and the health codes.
dnvme_add_component(daemon_health
    USES daemon_agent)
