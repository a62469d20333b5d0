# SPDX-License-Identifier: Apache-2.0
# The block layers of a volume, one folder each, behind the interface in layer.h.
dnvme_add_component(plan_layers
    USES plan_state)
