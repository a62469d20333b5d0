# SPDX-License-Identifier: Apache-2.0
# Computes the desired kernel state of one node from the records.
dnvme_add_component(plan_desired
    USES plan_policy)
