# SPDX-License-Identifier: Apache-2.0
"""Import, layout changes, migration between clusters, and recovery from the disks."""
