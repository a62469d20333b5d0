# SPDX-License-Identifier: Apache-2.0
# For `nomad volume create`.
id           = "data"
name         = "data"
type         = "csi"
plugin_id    = "dnvme"
capacity_min = "64MiB"

capability {
  access_mode     = "single-node-writer"
  attachment_mode = "file-system"
}

parameters {
  redundancy = "raid1"
}
