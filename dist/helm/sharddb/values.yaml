# docs/kubernetes.md explains these values.

# No public registry has the image: build the Dockerfile, and push it to yours.
image:
  repository: sharddb
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: []

# Lower it with `helm upgrade`, which drains the nodes first. `kubectl scale` does not.
replicas: 3

storage:
  size: 20Gi
  className: ""

# A node takes three quarters of the limit as its memory budget. Without a CPU limit, it sizes itself by the request.
resources:
  requests:
    cpu: "1"
    memory: 4Gi
  limits:
    memory: 4Gi

zones:
  enabled: false
  label: topology.kubernetes.io/zone

regions:
  enabled: false
  label: topology.kubernetes.io/region

tls:
  # helm, cert-manager or secret
  source: helm
  extraNames: []
  # With helm: another number renews the certificate.
  revision: 1
  # With cert-manager: empty for an authority of this release's own.
  issuerRef: {}
  # With secret: it has ca.crt, tls.crt and tls.key.
  secretName: ""
  # A secret whose ca.crt signs SQL clients.
  clientAuthoritySecret: ""

auth:
  # A secret whose key `password` is the first password of postgres; empty for a random one.
  passwordSecret: ""
  hba: |
    hostssl all all all scram-sha-256

service:
  type: ClusterIP
  port: 5432
  annotations: {}

stopWaitSeconds: 10
# Longer than DNS caches the old address of a pod.
minReadySeconds: 35
clusterDomain: cluster.local

# Server settings by their names, such as max_connections: 500
settings: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  annotations: {}

onePodPerMachine: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
