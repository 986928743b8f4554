{{- $name := include "sharddb.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "sharddb.metadata" (list . "") | nindent 2 }}
  annotations: {{ (.Values.serviceAccount).annotations | default dict | toJson }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "sharddb.metadata" (list . "-scale-down") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "sharddb.metadata" (list . "-scale-down") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [delete]
    # Only the claims beyond replicas. The list is never empty, which would mean all.
    resourceNames: [{{ range untilStep (int .Values.replicas) 101 1 }}data-{{ $name }}-{{ . }}, {{ end }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "sharddb.metadata" (list . "-scale-down") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-scale-down}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-scale-down, namespace: {{ quote .Release.Namespace }}}
{{- if or .Values.zones.enabled (.Values.regions).enabled }}
{{- $role := printf "%s:%s:zone" .Release.Namespace $name | quote }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- include "sharddb.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- include "sharddb.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
