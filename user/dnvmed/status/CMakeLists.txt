# SPDX-License-Identifier: Apache-2.0
# What the API reports: views of objects, cluster status, jobs and events.
dnvme_add_component(daemon_status
    USES daemon_cluster daemon_rebalance)
