# SPDX-License-Identifier: Apache-2.0
# Schedules the inspections, checks and repairs of the thin pools that this node owns.
dnvme_add_component(daemon_inspector
    USES store thin
    LIBRARIES dnvme_proto)
