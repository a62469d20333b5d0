# SPDX-License-Identifier: Apache-2.0
# The gRPC service.
dnvme_add_component(daemon_api
    USES daemon_core daemon_access daemon_migration client)
