# SPDX-License-Identifier: Apache-2.0
# The placement algorithm: chooses disks by capacity, labels and failure domains. It does not know
# the records.
dnvme_add_component(placement
    USES base)
