# Three nodes with TLS. First the certificates, which every node finds in one secret. Those of further pods let you scale up:
#   Samples/cluster/make-certs.sh quorleans-{0..8}
#   kubectl create secret generic quorleans-certs --from-file=Samples/cluster/certs
# The authority's key, ca.key, is better kept out of it: delete it from the folder first.
# When the pods are ready, add "mayCreateStore": false to cluster.json below, apply it, and delete the pod quorleans-0. Without that, five
# pods raise the alarm second-store. The CLI is in the image: kubectl exec quorleans-0 -- quorleans --config /config/cluster.json doctor
# In production, turn on the archive (docs/archive.md) with this secret, before the pods start. Keep a copy of the key outside of the
# cluster. Add the AWS keys unless a service account provides them.
#   quorleans secret new archive.key
#   kubectl create secret generic quorleans-archive --from-file=QUORLEANS_ARCHIVE_KEY=archive.key \
#     --from-literal=Quorleans__Archive=s3://quorleans-archive/production
apiVersion: v1
kind: ConfigMap
metadata: { name: quorleans }
data:
  cluster.json: |
    {
      "cluster": "quorleans",
      "data": "/data",
      "tls": { "authority": "/certs/ca.crt", "certificate": "/certs/{name}.crt", "key": "/certs/{name}.key" },
      "nodes": [
        { "name": "quorleans-0", "address": "quorleans-0.quorleans", "silo": 11111, "gateway": 30001, "http": 8081, "peer": 8091 },
        { "name": "quorleans-1", "address": "quorleans-1.quorleans", "silo": 11111, "gateway": 30001, "http": 8081, "peer": 8091 },
        { "name": "quorleans-2", "address": "quorleans-2.quorleans", "silo": 11111, "gateway": 30001, "http": 8081, "peer": 8091 }
      ]
    }
---
apiVersion: v1
kind: Service
metadata: { name: quorleans }
spec:
  clusterIP: None
  # Nodes find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: quorleans }
  ports: [{ name: gateway, port: 30001 }, { name: http, port: 8081 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: quorleans }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: quorleans } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: quorleans }
spec:
  serviceName: quorleans
  replicas: 3
  # The first start needs all three.
  podManagementPolicy: Parallel
  # With Parallel, an update deletes pod 2 even while pod 0 is down. maxUnavailable prevents that where the feature gate
  # MaxUnavailableStatefulSet is on. Elsewhere --stop-wait delays the stop by up to 5 minutes.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
  selector: { matchLabels: { app: quorleans } }
  template:
    metadata: { labels: { app: quorleans } }
    spec:
      # --stop-wait, and a graceful stop of up to 25 s.
      terminationGracePeriodSeconds: 360
      securityContext: { runAsNonRoot: true, runAsUser: 1654, fsGroup: 1654, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: quorleans } } }
      containers:
        - name: node
          # Built from Samples/container/Containerfile. A new tag starts a rolling upgrade; without one, any restart might change the program.
          image: quorleans:0.11.0
          args: [--config, /config/cluster.json, --node, $(POD), --stop-wait, "300"]
          envFrom: [{ secretRef: { name: quorleans-archive, optional: true } }]
          env: [{ name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
          readinessProbe: { httpGet: { path: /readyz, port: 8081, scheme: HTTPS }, periodSeconds: 5, timeoutSeconds: 5 }
          livenessProbe: { httpGet: { path: /healthz, port: 8081, scheme: HTTPS }, initialDelaySeconds: 60, periodSeconds: 10, timeoutSeconds: 5 }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          resources: { requests: { cpu: "1", memory: 1Gi }, limits: { memory: 4Gi } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config }
            - { name: certs, mountPath: /certs }
      # A pod that cluster.json does not list needs a certificate, and must be added to the cluster.
      initContainers:
        - name: add
          image: quorleans:0.11.0
          command:
            - bash
            - -c
            - |
              until [ -e "/certs/$POD.crt" ]; do echo "Add $POD.crt and $POD.key to the secret quorleans-certs."; sleep 10; done
              grep -q "\"$POD\"" /config/cluster.json || [ -d "/data/$POD" ] || quorleans --config /config/cluster.json \
                node add "$POD" --address "$POD.quorleans" --silo 11111 --gateway 30001 --http-port 8081 --peer 8091
          env: [{ name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /config }
            - { name: certs, mountPath: /certs }
      volumes:
        - { name: config, configMap: { name: quorleans } }
        - { name: certs, secret: { secretName: quorleans-certs, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 20Gi } } }
