# SPDX-License-Identifier: Apache-2.0
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.dnvme.io
spec:
  attachRequired: true
  fsGroupPolicy: File
  storageCapacity: {{ .Values.controller.storageCapacity }}
  volumeLifecycleModes: [Persistent]
{{- with .Values.storageClass }}
{{- if .create }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .name }}
  annotations:
    storageclass.kubernetes.io/is-default-class: {{ .isDefault | quote }}
provisioner: csi.dnvme.io
allowVolumeExpansion: true
reclaimPolicy: {{ .reclaimPolicy }}
volumeBindingMode: WaitForFirstConsumer
{{- with .parameters }}
parameters:
  {{- range $key, $value := . }}
  {{ $key }}: {{ $value | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
