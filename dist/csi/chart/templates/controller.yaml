# SPDX-License-Identifier: Apache-2.0
{{- $controller := .Values.controller }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-controller
  namespace: {{ .Release.Namespace }}
spec:
  replicas: {{ $controller.replicas }}
  selector:
    matchLabels: {{- include "dnvme.labels" (list . "controller") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "dnvme.labels" (list . "controller") | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name }}-controller
      priorityClassName: system-cluster-critical
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson $controller.nodeSelector }}
      tolerations: {{ toJson $controller.tolerations }}
      # All containers share one user, because only its owner can use the socket.
      securityContext: {runAsUser: 65532, runAsNonRoot: true, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "dnvme.labels" (list . "controller") | nindent 14 }}
      containers:
        - name: driver
          image: {{ include "dnvme.image" . }}
          args:
            - --controller
            - --endpoint=unix:///csi/csi.sock
            - --context=/etc/dnvme/context.json
            - --log-level={{ .Values.logLevel }}
          resources: {{ toJson $controller.resources }}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: context, mountPath: /etc/dnvme, readOnly: true}
        {{- $provisioning := list "--extra-create-metadata" "--default-fstype=ext4" }}
        {{- if $controller.storageCapacity }}
        {{- $provisioning = concat $provisioning (list "--enable-capacity" "--capacity-ownerref-level=2") }}
        {{- end }}
        {{- include "dnvme.controllerSidecar" (list . "provisioner" $provisioning) | nindent 8 }}
        {{- include "dnvme.controllerSidecar" (list . "attacher" (list "--default-fstype=ext4")) | nindent 8 }}
        {{- include "dnvme.controllerSidecar" (list . "resizer" (list "--handle-volume-inuse-error=false")) | nindent 8 }}
        {{- if or $controller.snapshots $controller.groupSnapshots }}
        {{- $gate := printf "--feature-gates=CSIVolumeGroupSnapshot=%t" $controller.groupSnapshots }}
        {{- include "dnvme.controllerSidecar" (list . "snapshotter" (list $gate)) | nindent 8 }}
        {{- end }}
      volumes:
        - {name: socket, emptyDir: {}}
        - {name: context, secret: {secretName: {{ .Values.contextSecret }}, defaultMode: 0440}}
