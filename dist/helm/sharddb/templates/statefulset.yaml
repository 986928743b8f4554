{{- $name := include "sharddb.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "sharddb.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  {{- /* --reuse-values does not bring the defaults of a newer chart. */}}
  minReadySeconds: {{ ternary .Values.minReadySeconds 35 (hasKey .Values "minReadySeconds") }}
  selector:
    matchLabels: {{- include "sharddb.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "sharddb.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations: {{- merge (dict "checksum/hba" (sha256sum .Values.auth.hba)) .Values.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "sharddb.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds ((.Values.settings).stop_catch_up_s | default 15) 30 }}
      {{- if .Values.onePodPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "sharddb.selector" . | nindent 18 }}
      {{- end }}
      {{- if or .Values.zones.enabled (.Values.regions).enabled }}
      topologySpreadConstraints:
        {{- range list (.Values.regions | default dict) .Values.zones }}
        {{- if .enabled }}
        - topologyKey: {{ .label }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {{- include "sharddb.selector" $ | nindent 14 }}
        {{- end }}
        {{- end }}
      initContainers:
        - name: zone
          {{- include "sharddb.container" . | nindent 10 }}
          command: [bash, -euo, pipefail, -c]
          args:
            - |
              {{- print (.Files.Get "scripts/api.sh") (.Files.Get "scripts/zone.sh") | nindent 14 }}
          env:
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ZONE_LABEL, value: {{ ternary .Values.zones.label "" .Values.zones.enabled | quote }}}
            - {name: REGION_LABEL, value: {{ and (.Values.regions).enabled .Values.regions.label | default "" | quote }}}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: api, mountPath: /api, readOnly: true}
            - {name: zone, mountPath: /zone}
      {{- end }}
      containers:
        - name: sharddb
          {{- include "sharddb.container" . | nindent 10 }}
          args:
            - start
            # The volume's root belongs to root, so the node could not make it private.
            - --data-dir=/data/node
            - --sql-listen=0.0.0.0:5433
            - --rpc-listen=0.0.0.0:7433
            - --http-listen=0.0.0.0:8080
            - --advertise-rpc=$(POD).{{ include "sharddb.domain" . }}:7433
            {{- if or .Values.zones.enabled (.Values.regions).enabled }}
            - --config=/zone/sharddb.toml
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: SHARDDB_JOIN, value: {{ include "sharddb.join" . | quote }}}
            - {name: SHARDDB_TLS_DIR, value: /tls}
            - {name: SHARDDB_HBA_FILE, value: /auth/pg_hba.conf}
            - {name: SHARDDB_FIRST_PASSWORD_FILE, value: /auth/password}
            - {name: SHARDDB_STOP_WAIT_S, value: {{ quote .Values.stopWaitSeconds }}}
            {{- if not (or ((.Values.resources).limits).cpu (hasKey (.Values.settings | default dict) "cores")) }}
            - {name: SHARDDB_CORES, valueFrom: {resourceFieldRef: {resource: requests.cpu, divisor: "1"}}}
            {{- end }}
            {{- include "sharddb.settings" . | indent 12 }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: sql, containerPort: 5433}
            - {name: rpc, containerPort: 7433}
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /ready, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 3
          # Not /health: a restart cures nothing that it reports. The port opens before the data directory does.
          livenessProbe:
            tcpSocket: {port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: auth, mountPath: /auth, readOnly: true}
            {{- if or .Values.zones.enabled (.Values.regions).enabled }}
            - {name: zone, mountPath: /zone, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "sharddb.tlsVolume" . | nindent 8 }}
        - name: auth
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ $name }}-hba
              - secret:
                  name: {{ include "sharddb.passwordSecret" . }}
                  items: [{key: password, path: password}]
        {{- if or .Values.zones.enabled (.Values.regions).enabled }}
        {{- include "sharddb.apiVolume" . | nindent 8 }}
        - {name: zone, emptyDir: {}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "sharddb.metadata" (list . "") | nindent 2 }}
spec:
  # Any two nodes may be the majority of a range.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "sharddb.selector" . | nindent 6 }}
