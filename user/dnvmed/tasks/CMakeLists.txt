# SPDX-License-Identifier: Apache-2.0
# Stores, lists, cancels and runs the long operations. See Documentation/internals/tasks.md.
dnvme_add_component(daemon_tasks
    USES daemon_transfer)
