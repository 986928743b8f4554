{{- if eq .Values.tls.source "helm" }}
{{- $name := include "sharddb.name" . }}
{{- $authority := dict }}
{{- with lookup "v1" "Secret" .Release.Namespace (print $name "-ca") }}
{{- $authority = buildCustomCert (index .data "tls.crt") (index .data "tls.key") }}
{{- else }}
{{- $authority = genCA (print $name "-ca") 3650 }}
{{- end }}
{{- $names := include "sharddb.dnsNames" . }}
{{- $request := print $names .Values.tls.revision $authority.Cert | sha256sum }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (print $name "-tls") }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {{- include "sharddb.metadata" (list . "-ca") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  tls.crt: {{ b64enc $authority.Cert }}
  tls.key: {{ b64enc $authority.Key }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {{- include "sharddb.metadata" (list . "-tls") | nindent 2 }}
  annotations:
    checksum/request: {{ quote $request }}
data:
  {{- if eq $request (dig "metadata" "annotations" "checksum/request" "" $old) }}
  {{- toYaml $old.data | nindent 2 }}
  {{- else }}
  {{- $own := genSignedCert $name (list "127.0.0.1") (fromJsonArray $names) 1825 $authority }}
  ca.crt: {{ b64enc $authority.Cert }}
  tls.crt: {{ b64enc $own.Cert }}
  tls.key: {{ b64enc $own.Key }}
  {{- end }}
{{- end }}
