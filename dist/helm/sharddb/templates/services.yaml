apiVersion: v1
kind: Service
metadata: {{- include "sharddb.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "sharddb.selector" . | nindent 4 }}
  ports:
    - {name: sql, port: {{ .Values.service.port }}, targetPort: sql}
---
apiVersion: v1
kind: Service
metadata: {{- include "sharddb.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  # Nodes must find each other to get ready.
  publishNotReadyAddresses: true
  selector: {{- include "sharddb.selector" . | nindent 4 }}
  ports:
    - {name: rpc, port: 7433}
    - {name: http, port: 8080}
