# SPDX-License-Identifier: Apache-2.0
dnvme_add_library(dnvme_plan
    SOURCES activation.cpp apply.cpp batch.cpp check.cpp describe.cpp desired.cpp desired_exports.cpp
            desired_missing.cpp desired_paths.cpp diff.cpp diff_connections.cpp diff_dm.cpp
            diff_nvmet.cpp heads.cpp fill_node.cpp grow_legs.cpp leg_activation.cpp leg_paths.cpp
            members.cpp new_member.cpp normalise.cpp order.cpp
            order_connections.cpp order_legs.cpp parts.cpp place_legs.cpp portals.cpp reach.cpp
            references.cpp slices.cpp stock.cpp tables.cpp
    DEPS dnvme_model dnvme_placement dnvme_uapi)
