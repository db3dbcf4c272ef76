{{/* The flags of lockstepd that the chart sets, one a line. Kubernetes expands $(NAME) from the environment. */}}
{{- define "lockstep.flags" -}}
{{- $values := .root.Values -}}
{{- $host := printf "$(POD_NAME).%s" (include "lockstep.domain" .) -}}
-node-id=$(POD_NAME)
-http-adv-addr={{ $host }}:4001
-raft-adv-addr={{ $host }}:4002
-http-probe-addr=0.0.0.0:4011
-disco-mode=dns
-disco-config={{ dict "name" (include "lockstep.domain" (dict "root" .root "role" "voter")) "port" 4002 | toJson }}
{{- /* Volumes can take minutes to provision. Pods in a crash loop could miss each other. */}}
-bootstrap-expect-timeout=30m
{{- if eq .role "voter" }}
-bootstrap-expect=$(BOOTSTRAP_EXPECT)
-raft-reap-read-only-node-timeout={{ $values.readReplicas.removeAfter }}
{{- range $flag, $_ := include "lockstep.config" .root | fromJson }}
-{{ $flag }}=/config/{{ $flag }}.json
{{- end }}
{{- else }}
-raft-non-voter
{{- /* A read replica never leads, so it needs no target and no credentials. It does serve the change feed. */}}
{{- if $values.cdc }}
-cdc-config=feed
{{- end }}
{{- end }}

{{- with $values.extensions }}
{{- $paths := list }}
{{- range .paths }}
{{- if not (or (isAbs .) $values.extensions.volume) }}
{{- fail (printf "extensions.paths has the relative path %s, but there is no volume. Set extensions.volume too." .) }}
{{- end }}
{{- $paths = append $paths (isAbs . | ternary . (printf "/extensions/%s" .)) }}
{{- end }}
{{- if or $paths .volume }}
-extensions-path={{ join "," $paths | default "/extensions" }}
{{- end }}
{{- end }}

{{- if $values.auth.secretName }}
-auth=/secrets/auth/users.json
{{- with $values.auth.joinAs }}
-join-as={{ . }}
{{- end }}
{{- end }}

{{- if $values.tls.http.secretName }}
-http-cert=/secrets/http-tls/tls.crt
-http-key=/secrets/http-tls/tls.key
{{- if $values.tls.http.verifyClient }}
-http-ca-cert=/secrets/http-tls/ca.crt
-http-verify-client
{{- end }}
{{- else if $values.tls.http.verifyClient }}
{{- fail "tls.http.verifyClient is true, but HTTPS is off. Set tls.http.secretName too." }}
{{- end }}

{{- if and $values.tls.node.secretName $values.clusterSecret.secretName }}
{{- fail "tls.node.secretName and clusterSecret.secretName are both set, but nodes use only one of the two methods. Unset one." }}
{{- else if $values.tls.node.secretName }}
-node-cert=/secrets/node-tls/tls.crt
-node-key=/secrets/node-tls/tls.key
-node-ca-cert=/secrets/node-tls/ca.crt
-node-verify-client
{{- /* Discovery connects to IP addresses, which no certificate can list in advance. */}}
-node-verify-server-name={{ $values.tls.node.serverName | default (include "lockstep.fullname" .root) }}
{{- else if $values.clusterSecret.secretName }}
-cluster-secret-file=/secrets/cluster/cluster.secret
{{- end }}
{{- end }}
