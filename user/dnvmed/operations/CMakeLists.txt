# SPDX-License-Identifier: Apache-2.0
# The requests that change the cluster, in one folder for each type of object.
dnvme_add_component(daemon_operations
    USES daemon_status)
