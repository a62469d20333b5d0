# SPDX-License-Identifier: Apache-2.0
# The API client, for dnvmectl and drivers.
dnvme_add_component(client
    USES base
    LIBRARIES dnvme_proto)
