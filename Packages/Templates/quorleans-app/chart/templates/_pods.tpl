{{/* Not empty while no pod of the application may run. */}}
{{- define "app.stopped" -}}
{{- if or .Values.stopped .Values.restore.at .Values.recover.survivors }}true{{ end -}}
{{- end }}

{{/* The metadata of a pod. The arguments are the root, and the pod's own labels. */}}
{{- define "app.metadata" -}}
{{- $root := first . -}}
labels: {{ merge (last .) ($root.Values.podLabels | default dict) | toJson }}
annotations: {{ toJson $root.Values.podAnnotations }}
{{- end }}

{{/* The fields of all pods. With those of app.container, they meet the Pod Security Standard "restricted". */}}
{{- define "app.pod" -}}
serviceAccountName: {{ .Values.serviceAccount.name | default .Release.Name | quote }}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* The fields of all containers. The arguments are the root, and whether the pod has a volume, and so needs the archive. */}}
{{- define "app.container" -}}
{{- $values := (first .).Values -}}
{{- $sources := $values.envFrom | default list -}}
{{- if and (last .) $values.archive.secretName }}
{{- $sources = append $sources (dict "secretRef" (dict "name" $values.archive.secretName)) }}
{{- end -}}
image: {{ quote $values.image }}
securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
envFrom: {{ toJson $sources }}
resources: {{ last . | ternary $values.resources $values.compute.resources | toJson }}
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- if last . }}
  - { name: data, mountPath: /data }
  {{- end }}
{{- end }}

{{/* Environment variables from a map. A large number must not get an exponent. */}}
{{- define "app.variables" -}}
{{- range $name, $value := . }}
- { name: {{ quote $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
{{- end }}
{{- end }}

{{/* The fields of a silo's container. The arguments are the root, and the settings of its kind of pod. */}}
{{- define "app.silo" -}}
{{- $root := first . -}}
{{- $name := $root.Release.Name -}}
{{- $plain := last . -}}
{{- $_ := set $plain "HOME" "/tmp" -}}
{{- $_ = set $plain "ASPNETCORE_HTTP_PORTS" ($root.Values.podMonitor.enabled | ternary "8080;9464" "8080") -}}
{{- $_ = set $plain "Orleans__Endpoints__AdvertisedIPAddress" "$(POD_IP)" -}}
{{- /* `kubectl port-forward` arrives at the pod's loopback. */ -}}
{{- $_ = set $plain "Orleans__Endpoints__GatewayListeningEndpoint" "0.0.0.0:30000" -}}
{{- /* A pod that stores nothing needs no grant. With this setting, its calls avoid stopping silos, too. */ -}}
{{- with int $root.Values.stopWaitSeconds }}
{{- $_ = set $plain "Orleans__Quorleans__StopWait" (printf "%02d:%02d:%02d" (div . 3600) (mod (div . 60) 60) (mod . 60)) }}
{{- end -}}
{{- /* The first three pods create the store together. All others join them. */ -}}
{{- range until 3 }}
{{- $_ = set $plain (printf "Orleans__Quorleans__Nodes__%d" .) (printf "%s-%d.%s.%s.svc" $name . $name $root.Release.Namespace) }}
{{- end -}}
{{- range $key, $value := $root.Values.env }}{{ $_ = set $plain $key $value }}{{ end -}}
env:
  - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
  - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  - { name: POD_ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
  - name: Orleans__Quorleans__Secret
    valueFrom: { secretKeyRef: { name: {{ $root.Values.secretName | default $name | quote }}, key: secret } }
  {{- include "app.variables" $plain | trim | nindent 2 }}
ports:
  - { name: http, containerPort: 8080 }
  - { name: gateway, containerPort: 30000 }
  {{- if $root.Values.podMonitor.enabled }}
  - { name: metrics, containerPort: 9464 }
  {{- end }}
# The application listens once its silo has joined. Until then it waits for other pods, or reads its log.
startupProbe: { tcpSocket: { port: http }, periodSeconds: 2, failureThreshold: 900 }
readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5, timeoutSeconds: 10 }
# Liveness must not depend on the store: a restart does not bring a majority back.
livenessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
lifecycle: { preStop: { sleep: { seconds: {{ $root.Values.drainSeconds }} } } }
{{- end }}

{{- define "app.volume" -}}
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ quote .Values.storage.size }} } }
{{- with .Values.storage.className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
