# SPDX-License-Identifier: Apache-2.0
# Runs the program from the package dnvme-csi on every Nomad client, with the driver raw_exec.

variable "data_dir" {
  description = "The data_dir of the clients"
  default     = "/opt/nomad/data"
}

job "dnvme-csi" {
  type = "system"

  group "plugin" {
    task "plugin" {
      driver = "raw_exec"
      config {
        command = "/usr/sbin/dnvme-csi"
        args    = ["--context", "/etc/dnvme/csi.json"]
      }
      # Without a container, the plugin sees the directory of the client.
      csi_plugin {
        id                     = "dnvme"
        type                   = "monolith"
        mount_dir              = "/csi"
        stage_publish_base_dir = "${var.data_dir}/client/csi/monolith/dnvme"
        health_timeout         = "5m"
      }
    }
  }
}
