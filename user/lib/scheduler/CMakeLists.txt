# SPDX-License-Identifier: Apache-2.0
# Applies the placement algorithm to records: allocates, grows and moves the members of legs.
dnvme_add_component(scheduler
    USES plan_layers placement
    LIBRARIES dnvme_uapi)
