# SPDX-License-Identifier: Apache-2.0
# Determines whether this machine can be a node or a host, for `dnvmectl node check`.
dnvme_add_component(preflight USES sys_tls sys_transport)
