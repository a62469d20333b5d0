# SPDX-License-Identifier: Apache-2.0
# Forms a cluster, issues credentials, and authorizes and logs the calls of the API.
dnvme_add_component(daemon_access
    USES daemon_membership)
