# SPDX-License-Identifier: Apache-2.0
# Reads and compares the members of a leg.
dnvme_add_component(scrub
    USES repair)
