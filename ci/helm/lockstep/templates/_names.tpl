{{/*
Names and labels. A template that differs between the two StatefulSets takes
(dict "root" $ "role" ROLE), where ROLE is "voter" or "replica".
*/}}

{{/* A StatefulSet's name may have 52 characters, and "-replica" takes 8 of them. */}}
{{- define "lockstep.fullname" -}}
{{- $derived := contains .Chart.Name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) -}}
{{- .Values.fullnameOverride | default $derived | replace "." "-" | trunc 44 | trimSuffix "-" -}}
{{- end }}

{{/* The name of a role's StatefulSet and client service. */}}
{{- define "lockstep.name" -}}
{{ include "lockstep.fullname" .root }}{{ if eq .role "replica" }}-replica{{ end }}
{{- end }}

{{/* The DNS name of a role's headless service. Each pod has a name below it. */}}
{{- define "lockstep.domain" -}}
{{ include "lockstep.name" . }}-headless.{{ .root.Release.Namespace }}.svc.{{ .root.Values.clusterDomain }}
{{- end }}

{{- define "lockstep.selector" -}}
app.kubernetes.io/name: {{ .root.Chart.Name }}
app.kubernetes.io/instance: {{ .root.Release.Name | quote }}
app.kubernetes.io/component: {{ .role }}
{{- end }}

{{- define "lockstep.metadata" -}}
namespace: {{ .root.Release.Namespace | quote }}
labels:
  {{- include "lockstep.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .root.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- end }}
