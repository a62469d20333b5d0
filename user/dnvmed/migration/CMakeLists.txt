# SPDX-License-Identifier: Apache-2.0
# The changes of the records for a migration between two clusters.
dnvme_add_component(daemon_migration
    USES daemon_operations)
