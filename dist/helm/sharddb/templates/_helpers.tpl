{{- define "sharddb.name" -}}
{{- $name := ternary .Release.Name (printf "%s-sharddb" .Release.Name) (contains "sharddb" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) -}}
{{- fail (printf "%s must be a DNS label of at most 52 characters: choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "sharddb.labels" -}}
app.kubernetes.io/name: sharddb
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "sharddb.selector" -}}
{{ include "sharddb.labels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{/* Takes the root and a suffix of the name. */}}
{{- define "sharddb.metadata" -}}
name: {{ include "sharddb.name" (first .) }}{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "sharddb.labels" (first .) | nindent 2 }}
{{- end -}}

{{- define "sharddb.domain" -}}
{{ include "sharddb.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Neither this list nor the certificate depends on replicas, so scaling restarts no pod. */}}
{{- define "sharddb.join" -}}
{{- range until 3 }}{{ if . }},{{ end }}{{ include "sharddb.name" $ }}-{{ . }}.{{ include "sharddb.domain" $ }}:7433{{ end -}}
{{- end -}}

{{- define "sharddb.dnsNames" -}}
{{- $name := include "sharddb.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $names := list $name $service (print $service ".svc") (print $service ".svc." .Values.clusterDomain) -}}
{{- concat $names (list (print "*." (include "sharddb.domain" .)) "localhost") .Values.tls.extraNames | toJson -}}
{{- end -}}

{{- define "sharddb.tlsSecret" -}}
{{- if ne (eq .Values.tls.source "secret") (not (empty .Values.tls.secretName)) -}}
{{- fail "tls.secretName and tls.source=secret need each other" -}}
{{- else if and .Values.tls.issuerRef (ne .Values.tls.source "cert-manager") -}}
{{- fail "tls.issuerRef needs tls.source=cert-manager" -}}
{{- end -}}
{{- .Values.tls.secretName | default (print (include "sharddb.name" .) "-tls") -}}
{{- end -}}

{{- define "sharddb.passwordSecret" -}}
{{- .Values.auth.passwordSecret | default (print (include "sharddb.name" .) "-password") -}}
{{- end -}}

{{- define "sharddb.settings" -}}
{{- $own := list "config" "data_dir" "sql_listen" "rpc_listen" "http_listen" "advertise_rpc" "roles" "join" "region" "zone" "tls_dir"
  "hba_file" "sql_trust" "sql_auth" "first_password" "first_password_file" "stop_wait_s" -}}
{{- range $name, $value := .Values.settings }}
{{- if has $name $own }}{{ fail (printf "settings.%s is decided by the chart" $name) }}{{ end }}
- name: SHARDDB_{{ upper $name }}
  {{- /* Helm would print a large number with an exponent. */}}
  value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}
{{- end }}
{{- end -}}

{{/* What the pods of nodes and of jobs have in common. */}}
{{- define "sharddb.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  runAsUser: 7433
  runAsGroup: 7433
  fsGroup: 7433
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end -}}

{{- define "sharddb.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{- define "sharddb.tlsVolume" -}}
- name: tls
  projected:
    defaultMode: 0440
    sources:
      - secret:
          name: {{ include "sharddb.tlsSecret" . }}
      {{- with .Values.tls.clientAuthoritySecret }}
      - secret:
          name: {{ . }}
          items: [{key: ca.crt, path: client-ca.crt}]
      {{- end }}
{{- end -}}

{{/* Only the scripts mount it. The database has no token. */}}
{{- define "sharddb.apiVolume" -}}
- name: api
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end -}}
