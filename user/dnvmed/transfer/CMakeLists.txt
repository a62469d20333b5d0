# SPDX-License-Identifier: Apache-2.0
# The steps that change the records for an export or import of a snapshot.
dnvme_add_component(daemon_transfer
    USES daemon_operations)
