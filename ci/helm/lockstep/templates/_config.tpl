{{/*
The JSON files of the voters' services, as a map from the flag to the file's content. It takes the root context.
Every key that this file reads may be absent, because `helm upgrade --reuse-values` keeps an older chart's defaults.
*/}}
{{- define "lockstep.config" -}}
{{- $values := .Values -}}
{{- $encryption := $values.encryption | default dict -}}
{{- if and $encryption.required (not $encryption.secretName) }}
{{- fail "encryption.required is true, but there is no key. Set encryption.secretName too." }}
{{- end }}
{{- $files := dict -}}
{{- range $key, $flag := dict "autoBackup" "auto-backup" "autoRestore" "auto-restore" "archive" "archive" }}
{{- with get $values $key }}
{{- $file := deepCopy . }}
{{- include "lockstep.checkTarget" (dict "key" $key "file" $file "mounts" $values.extraVolumeMounts) }}
{{- if and $encryption.secretName (not (hasKey $file "encryption")) }}
{{- $_ := set $file "encryption" (dict "key_file" "/secrets/encryption/backup.key") }}
{{- if $encryption.required }}{{ $_ := set $file.encryption "required" true }}{{ end }}
{{- end }}
{{- $_ := set $files $flag $file }}
{{- end }}
{{- end }}
{{- with $values.cdc }}
{{- if regexMatch "^[^/]*//[^/:]*:[^/$][^/]*@" .endpoint }}
{{- fail "cdc.endpoint has a password, which would be stored in a ConfigMap. Put it into the Secret of credentials.secretName, and write ${NAME} in its place." }}
{{- end }}
{{- $_ := set $files "cdc-config" . }}
{{- end }}
{{- toJson $files }}
{{- end }}

{{/* Fails for a target that would expose a secret or lose its files. It takes (dict "key" KEY "file" MAP "mounts" LIST). */}}
{{- define "lockstep.checkTarget" -}}
{{- $sub := .file.sub -}}
{{- if and $sub.secret_access_key (not (regexMatch "^\\$(\\w+|\\{\\w+\\})$" $sub.secret_access_key)) }}
{{- fail (printf "%s.sub.secret_access_key would be stored in a ConfigMap. Put it into the Secret of credentials.secretName, and write ${NAME} in its place." .key) }}
{{- end }}
{{- if and (eq .file.type "file") $sub.dir (not (contains "$" $sub.dir)) }}
{{- $isMounted := false }}
{{- range .mounts }}
{{- if hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" (clean $sub.dir)) }}{{ $isMounted = true }}{{ end }}
{{- end }}
{{- if not $isMounted }}
{{- fail (printf "%s.sub.dir is %s, which is on none of extraVolumeMounts. Mount a volume there that all voters share." .key $sub.dir) }}
{{- end }}
{{- end }}
{{- end }}

{{/* The name of the pods' service account, or nothing for the namespace's default. It takes the root context. */}}
{{- define "lockstep.serviceAccount" -}}
{{- with .Values.serviceAccount }}
{{- if .create }}
{{- .name | default (include "lockstep.fullname" $) }}
{{- else if .annotations }}
{{- fail "serviceAccount.annotations apply only to an account that the chart creates. Set serviceAccount.create, or annotate your own account." }}
{{- else }}
{{- .name | default "" }}
{{- end }}
{{- end }}
{{- end }}
