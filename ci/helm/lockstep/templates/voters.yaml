{{- $voters := dict "root" . "role" "voter" -}}
# -bootstrap-expect is always the number of voters. A bootstrap then needs every pod to be empty, so the pods
# of a scale-up cannot form a second cluster. The number is kept out of the pod template, so that scaling
# restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.name" $voters }}
  {{- include "lockstep.metadata" $voters | nindent 2 }}
data:
  voters: {{ quote .Values.replicaCount }}
---
{{ include "lockstep.services" $voters }}
---
{{ include "lockstep.statefulset" $voters }}
{{- if .Values.podDisruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "lockstep.name" $voters }}
  {{- include "lockstep.metadata" $voters | nindent 2 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels:
      {{- include "lockstep.selector" $voters | nindent 6 }}
{{- end }}
