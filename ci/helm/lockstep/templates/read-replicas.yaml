{{- if .Values.readReplicas.replicaCount }}
{{- $replicas := dict "root" . "role" "replica" -}}
# Read replicas have their own headless service, so that discovery finds only voters.
{{ include "lockstep.services" $replicas }}
---
{{ include "lockstep.statefulset" $replicas }}
{{- end }}
