# SPDX-License-Identifier: Apache-2.0
# The simulated backend: an in-memory kernel for tests and `dnvmed --sim`.
dnvme_add_component(sim
    USES plan_policy sys_backend)
