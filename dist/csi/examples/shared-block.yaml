# SPDX-License-Identifier: Apache-2.0
# A raw block volume that several nodes can use at once, as the live migration of a VM needs.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vm-disk
spec:
  storageClassName: dnvme
  volumeMode: Block
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 50Gi}}
