# SPDX-License-Identifier: Apache-2.0
# Turns the difference between desired and actual state into an ordered, checked plan.
dnvme_add_component(planner
    USES plan_desired)
