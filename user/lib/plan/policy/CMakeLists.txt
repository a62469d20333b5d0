# SPDX-License-Identifier: Apache-2.0
# The decisions of one node: which members are in sync, and how to answer Set Namespace Active.
dnvme_add_component(plan_policy
    USES plan_actions)
