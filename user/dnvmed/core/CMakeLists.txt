# SPDX-License-Identifier: Apache-2.0
# The Daemon class, which connects all components on the state thread.
dnvme_add_component(daemon_core
    USES daemon_discovery daemon_healing daemon_inspector daemon_leader daemon_monitoring daemon_monitors)
