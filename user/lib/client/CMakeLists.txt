# SPDX-License-Identifier: Apache-2.0
# The API client, for dnvmectl and drivers.
dnvme_add_component(client
    USES base pki
    LIBRARIES dnvme_proto)
