# The Shop as a StatefulSet whose pods store its data. docs/kubernetes.md does the same with a Helm chart, and more.
#   docker build -f Samples/Shop/Containerfile -t shop:0.11.0 .
#   kubectl create secret generic shop --from-literal=secret="$(quorleans secret new)"
#   kubectl apply -f Samples/kubernetes/shop.yaml
# When the pods are ready, forbid a second store. Later applies keep this setting; without it, five pods raise the alarm second-store.
#   kubectl set env statefulset/shop Orleans__Quorleans__MayCreateStore=false
#   kubectl scale statefulset shop --replicas 5
# In production, turn on the archive (docs/archive.md). Build the image with the package Quorleans.Archive.S3, and create this secret
# before the pods start. Keep a copy of the key outside of the cluster. Add the AWS keys unless a service account provides them.
#   quorleans secret new archive.key
#   kubectl create secret generic shop-archive --from-file=QUORLEANS_ARCHIVE_KEY=archive.key \
#     --from-literal=Orleans__Quorleans__Archive=s3://shop-archive/production
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  clusterIP: None
  # Pods find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: shop }
  ports: [{ name: peer, port: 11115 }]
---
apiVersion: v1
kind: Service
metadata: { name: shop-web }
spec:
  selector: { app: shop }
  ports: [{ name: http, port: 80, targetPort: 8080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: shop } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: shop }
spec:
  serviceName: shop
  # Three or more. Pods that go wait until their copies have moved.
  replicas: 3
  # After a full stop, no pod is ready before a majority runs.
  podManagementPolicy: Parallel
  # With Parallel, an update deletes pod 2 even while pod 0 is down. maxUnavailable prevents that where the feature gate
  # MaxUnavailableStatefulSet is on. Elsewhere StopWait delays the stop by up to 5 minutes.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      # The preStop hook, StopWait, and a graceful stop.
      terminationGracePeriodSeconds: 360
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: shop } } }
      containers:
        - name: shop
          image: shop:0.11.0
          ports: [{ name: http, containerPort: 8080 }]
          envFrom: [{ secretRef: { name: shop-archive, optional: true } }]
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: Orleans__Endpoints__AdvertisedIPAddress, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: Orleans__Quorleans__Secret, valueFrom: { secretKeyRef: { name: shop, key: secret } } }
            - { name: Orleans__Quorleans__DataDirectory, value: "/data" }
            # After SIGTERM, the pod serves on until every group keeps a majority without it.
            - { name: Orleans__Quorleans__StopWait, value: "00:05:00" }
            # `kubectl port-forward shop-0 30000` arrives at the pod's loopback.
            - { name: Orleans__Endpoints__GatewayListeningEndpoint, value: "0.0.0.0:30000" }
            # A pod gets a new IP address at each start, but keeps its name.
            - { name: Orleans__Quorleans__Address, value: "$(POD).shop" }
            # These three create the store together, so a pod that has lost its volume cannot create a second one. Further pods join them.
            - { name: Orleans__Quorleans__Nodes__0, value: "shop-0.shop" }
            - { name: Orleans__Quorleans__Nodes__1, value: "shop-1.shop" }
            - { name: Orleans__Quorleans__Nodes__2, value: "shop-2.shop" }
          # The application listens once its silo has joined. Until then it waits for other pods, or reads its log.
          startupProbe: { tcpSocket: { port: http }, periodSeconds: 5, failureThreshold: 360 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5, timeoutSeconds: 10 }
          # Liveness must not depend on the store: a restart does not bring a majority back.
          livenessProbe: { httpGet: { path: /process, port: http }, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
          # Services send requests to a terminating pod for a few seconds more.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 2Gi } }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
