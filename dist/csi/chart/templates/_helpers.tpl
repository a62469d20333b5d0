# SPDX-License-Identifier: Apache-2.0

{{- define "dnvme.image" -}}
{{ required "set image.repository to your image of dnvme-csi" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "dnvme.sidecars" -}}
{{ required "set sidecars.repository to the location of the CSI sidecar images" .Values.sidecars.repository }}
{{- end }}

{{/* Takes the root context and a component. */}}
{{- define "dnvme.labels" -}}
app.kubernetes.io/name: dnvme-csi
app.kubernetes.io/instance: {{ (first .).Release.Name }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes the root context, the name of a sidecar, and a list of further arguments. */}}
{{- define "dnvme.controllerSidecar" -}}
{{- $root := index . 0 -}}
- name: {{ index . 1 }}
  image: {{ include "dnvme.sidecars" $root }}/{{ get $root.Values.sidecars (index . 1) }}
  args: {{ concat (list "--csi-address=/csi/csi.sock" "--leader-election" "--timeout=150s") (index . 2) | toJson }}
  env:
    - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
    - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
  volumeMounts:
    - {name: socket, mountPath: /csi}
{{- end }}
