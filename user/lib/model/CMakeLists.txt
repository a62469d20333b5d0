# SPDX-License-Identifier: Apache-2.0
dnvme_add_library(dnvme_model
    SOURCES controller_nodes.cpp controllers.cpp fronts.cpp growth.cpp handover.cpp layout.cpp
            names.cpp old_copies.cpp parity.cpp past_failovers.cpp places.cpp port_offset.cpp
            redundancy.cpp sense.cpp spread.cpp winning_side.cpp
            busy_ports.cpp
    DEPS dnvme_base dnvme_records)
