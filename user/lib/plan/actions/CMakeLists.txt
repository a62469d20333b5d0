# SPDX-License-Identifier: Apache-2.0
# The steps of a plan, their descriptions and their effects on the state.
dnvme_add_component(plan_actions
    USES plan_layers)
