# SPDX-License-Identifier: Apache-2.0
# Thin, encrypted XFS volumes with three copies.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: dnvme-safe
provisioner: csi.dnvme.io
allowVolumeExpansion: true
volumeBindingMode: WaitForFirstConsumer
parameters:
  csi.storage.k8s.io/fstype: xfs
  redundancy: "raid1:3"
  standbys: "2"
  thin: "true"
  encrypt: "true"
