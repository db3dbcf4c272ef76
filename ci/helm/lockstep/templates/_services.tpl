{{/* The two services of one role. */}}
{{- define "lockstep.services" -}}
{{- $service := .root.Values.service -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}-headless
  {{- include "lockstep.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 4001, targetPort: http}
    - {name: raft, port: 4002, targetPort: raft}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "lockstep.name" . }}
  {{- include "lockstep.metadata" . | nindent 2 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  selector:
    {{- include "lockstep.selector" . | nindent 4 }}
  ports:
    - {name: http, port: {{ $service.port }}, targetPort: http}
{{- end }}
