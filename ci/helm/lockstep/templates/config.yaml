{{- with include "lockstep.config" . | fromJson }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.fullname" $ }}-config
  {{- include "lockstep.metadata" (dict "root" $ "role" "voter") | nindent 2 }}
data:
  {{- range $flag, $file := . }}
  {{ $flag }}.json: {{ toJson $file | quote }}
  {{- end }}
{{- end }}
