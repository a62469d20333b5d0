# SPDX-License-Identifier: Apache-2.0
# Starts the repairs of the legs that this node owns, and records the damage in the store.
dnvme_add_component(daemon_healing
    USES daemon_runtime scrub)
