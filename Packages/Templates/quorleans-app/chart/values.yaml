# docs/kubernetes.md of Quorleans is the guide to this chart. Keep your own values in a file, and give it to every helm command.

# The image with its tag, such as registry.example.com/shop:1. Each build needs a new tag.
image: ""
imagePullSecrets: []

# Whether pods with empty volumes may create a store. `helm install` needs this decision: true the first time, and false if volumes exist.
# Never keep true in a file: after a loss of all volumes, the application would start empty instead of waiting for a restore.
newStore: null

# The pods that store data: three or more. Change the number in one step, but never with an autoscaler.
replicas: 3
resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 2Gi } }
# Each pod's volume. Kubernetes cannot change these two after the installation.
storage: { size: 10Gi, className: "" }

# Stops all pods, and keeps their volumes.
stopped: false

# The longest time for which a terminating pod serves on, until the store can spare it. It must cover the restart of another pod, and
# before a scale-down, the time to copy the data of the pods that go. 0 turns the wait off, as an image with Quorleans 0.7 needs.
stopWaitSeconds: 300
# The time in which Services and load balancers stop sending requests to a terminating pod.
drainSeconds: 5

# Whether the web Service sends each client address to the same pod, as SignalR needs. Most Ingress controllers need their own setting.
stickySessions: false

# The Secret whose key "secret" gives all ports of the store TLS. Default: the release's name.
secretName: ""

archive:
  # s3://BUCKET/PREFIX or an Azure container. The application needs the package Quorleans.Archive.S3 or Quorleans.Archive.Azure.
  url: ""
  retentionDays: 7
  # A Secret whose keys become environment variables: QUORLEANS_ARCHIVE_KEY, and credentials unless the service account provides them.
  secretName: ""

serviceAccount:
  # An existing account. Default: the chart creates one with the release's name.
  name: ""
  # For that new account, such as eks.amazonaws.com/role-arn or azure.workload.identity/client-id.
  annotations: {}

# Whether the storing pods are spread over zones, and over machines: "preferred", or "required", which may leave a pod pending.
spread: { zones: preferred, machines: preferred }

# Further pods that run grains and take requests, but store nothing.
compute:
  enabled: false
  replicas: 2
  resources: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 1Gi } }
  autoscaling: { enabled: false, minReplicas: 2, maxReplicas: 10, cpuPercent: 70 }

# Only the release's own pods reach the ports of Orleans and the store. The web port and the metrics stay open to all.
networkPolicy:
  enabled: true
  # Further pods that may be clients, such as { namespaceSelector: { matchLabels: { team: billing } } }.
  clients: []

# Needs the Prometheus Operator, and an application that serves metrics on port 9464, as that of the template does.
podMonitor: { enabled: false, labels: {} }

# Further environment variables, such as { Logging__LogLevel__Default: Warning }. They replace the chart's own.
env: {}
envFrom: []
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []

# Runs `quorleans archive restore` into a new first volume, while no pod runs. The value is "latest", or a time: 2026-12-29T14:05:00Z.
restore: { at: "" }

# Runs `quorleans recover` on the volumes that are left, while no pod runs. It only reports, unless confirm is true.
recover:
  # Each surviving pod with the name of its node, such as { shop-0: n1 }.
  survivors: {}
  confirm: false
