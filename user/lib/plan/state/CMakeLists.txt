# SPDX-License-Identifier: Apache-2.0
# The state of a kernel as a value: device-mapper tables, exports, connections and heads.
dnvme_add_component(plan_state
    USES model
    LIBRARIES dnvme_uapi)
