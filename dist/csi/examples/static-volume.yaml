# SPDX-License-Identifier: Apache-2.0
# A volume that exists already. The handle is the uuid that `dnvmectl volume show` prints.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: v1
spec:
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  csi:
    driver: csi.dnvme.io
    volumeHandle: 4389147d-4643-40c2-bf11-7daadc66b2c5
    fsType: ext4
