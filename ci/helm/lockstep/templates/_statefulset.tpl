{{/* The StatefulSet of one role. */}}
{{- define "lockstep.statefulset" -}}
{{- $values := .root.Values -}}
{{- $pod := deepCopy $values -}}
{{- if eq .role "replica" }}
{{- range $key, $value := $values.readReplicas }}
{{- if kindIs "map" $value }}
{{- $value = mergeOverwrite (get $pod $key | default dict) $value }}
{{- end }}
{{- $_ := set $pod $key $value }}
{{- end }}
{{- end }}
{{- $secrets := dict -}}
{{- range $folder, $section := dict "auth" $values.auth "http-tls" $values.tls.http "node-tls" $values.tls.node "cluster" $values.clusterSecret }}
{{- with $section.secretName }}{{ $_ := set $secrets $folder . }}{{ end }}
{{- end }}
{{- $config := dict -}}
{{- $envFrom := list -}}
{{- if eq .role "voter" }}
{{- $config = include "lockstep.config" .root | fromJson }}
{{- with ($values.encryption).secretName }}{{ $_ := set $secrets "encryption" . }}{{ end }}
{{- with ($values.credentials).secretName }}{{ $envFrom = list (dict "secretRef" (dict "name" .)) }}{{ end }}
{{- end }}
{{- $annotations := deepCopy ($pod.podAnnotations | default dict) -}}
{{- $volumes := list -}}
{{- $mounts := list -}}
{{- with $config }}
{{- /* A node reads these files only at start, so a change must replace the pods. */}}
{{- $_ := set $annotations "checksum/config" (toJson . | sha256sum) }}
{{- $volumes = append $volumes (dict "name" "config" "configMap" (dict "name" (printf "%s-config" (include "lockstep.fullname" $.root)))) }}
{{- $mounts = append $mounts (dict "name" "config" "mountPath" "/config" "readOnly" true) }}
{{- end }}
{{- with ($values.extensions).volume }}
{{- $volumes = append $volumes (merge (dict "name" "extensions") .) }}
{{- $mounts = append $mounts (dict "name" "extensions" "mountPath" "/extensions" "readOnly" true) }}
{{- end }}
{{- $volumes = concat $volumes ($pod.extraVolumes | default list) -}}
{{- $mounts = concat $mounts ($pod.extraVolumeMounts | default list) -}}
{{- /* `lockstep restore` keeps copies of the database in $TMPDIR, and the root file system is read-only. */}}
{{- $hasTmp := false }}
{{- range $mounts }}{{ if eq (clean .mountPath) "/tmp" }}{{ $hasTmp = true }}{{ end }}{{ end }}
{{- if not $hasTmp }}
{{- $volumes = append $volumes (dict "name" "lockstep-tmp" "emptyDir" dict) }}
{{- $mounts = append $mounts (dict "name" "lockstep-tmp" "mountPath" "/tmp") }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockstep.name" . }}
  {{- include "lockstep.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "lockstep.name" . }}-headless
  replicas: {{ $pod.replicaCount }}
  # No pod is ready before a quorum runs, so the pods must start together. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "lockstep.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "lockstep.selector" . | fromYaml) ($pod.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- with include "lockstep.serviceAccount" .root }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ ($values.serviceAccount).automountToken | default false }}
      enableServiceLinks: false
      # A graceful stop takes at most 29 seconds{{ if hasKey $config "archive" }}, and 11 more to upload what the archive lacks{{ end }}.
      terminationGracePeriodSeconds: {{ add $pod.preStopSeconds (hasKey $config "archive" | ternary 50 35) }}
      {{- range $field, $value := dict "securityContext" $pod.podSecurityContext "nodeSelector" $pod.nodeSelector "tolerations" $pod.tolerations "priorityClassName" $pod.priorityClassName }}
      {{- with $value }}
      {{- dict $field . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- with $values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with include "lockstep.affinity" (dict "pod" $pod "selector" (include "lockstep.selector" . | fromYaml)) | trim }}
      affinity:
        {{- nindent 8 . }}
      {{- end }}
      containers:
        - name: lockstep
          image: {{ printf "%s:%s" $values.image.repository $values.image.tag | quote }}
          imagePullPolicy: {{ $values.image.pullPolicy }}
          args:
            {{- concat (include "lockstep.flags" . | splitList "\n") ($pod.extraArgs | default list) | toYaml | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if eq .role "voter" }}
            - name: BOOTSTRAP_EXPECT
              valueFrom: {configMapKeyRef: {name: {{ include "lockstep.name" . }}, key: voters}}
            {{- end }}
            {{- with $pod.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $envFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: http, containerPort: 4001}
            - {name: raft, containerPort: 4002}
            - {name: probe, containerPort: 4011}
          # The probes have a port without TLS, because the kubelet has no client certificate.
          # The startup and liveness probes ignore the leader: restarting pods does not help an election.
          startupProbe:
            httpGet: {path: "/readyz?noleader", port: probe}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: "/readyz?noleader", port: probe}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: {{ quote $pod.readinessPath }}, port: probe}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          {{- with $pod.preStopSeconds }}
          lifecycle:
            preStop: {sleep: {seconds: {{ . }}}}
          {{- end }}
          {{- with $pod.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: file, mountPath: /lockstep/file}
            {{- range $folder, $_ := $secrets }}
            - {name: {{ $folder }}, mountPath: /secrets/{{ $folder }}, readOnly: true}
            {{- end }}
            {{- with $mounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $secrets $volumes }}
      volumes:
        {{- range $folder, $secret := $secrets }}
        - name: {{ $folder }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
        {{- end }}
        {{- with $volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: {name: file}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $pod.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ required "persistence.size is not set" $pod.persistence.size | quote }}}
{{- end }}

{{/* The `affinity` of a pod, which may be empty. It takes (dict "pod" VALUES "selector" LABELS). */}}
{{- define "lockstep.affinity" -}}
{{- with .pod.nodeAffinity }}
{{ dict "nodeAffinity" . | toYaml }}
{{- end }}
{{- if ne .pod.antiAffinity "none" }}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 50
      podAffinityTerm:
        topologyKey: topology.kubernetes.io/zone
        labelSelector: {matchLabels: {{ toJson .selector }}}
  {{- if eq .pod.antiAffinity "preferred" }}
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector: {matchLabels: {{ toJson .selector }}}
  {{- else }}
  requiredDuringSchedulingIgnoredDuringExecution:
    - topologyKey: kubernetes.io/hostname
      labelSelector: {matchLabels: {{ toJson .selector }}}
  {{- end }}
{{- end }}
{{- end }}
