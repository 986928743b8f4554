# The rules may have ldapbindpasswd or client_secret.
apiVersion: v1
kind: Secret
metadata: {{- include "sharddb.metadata" (list . "-hba") | nindent 2 }}
data:
  pg_hba.conf: {{ b64enc .Values.auth.hba }}
{{- if not .Values.auth.passwordSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (include "sharddb.passwordSecret" .) }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "sharddb.metadata" (list . "-password") | nindent 2 }}
  annotations:
    # It outlives the release, as the volumes do.
    helm.sh/resource-policy: keep
data:
  password: {{ dig "data" "password" (randAlphaNum 24 | b64enc) $old }}
{{- end }}
