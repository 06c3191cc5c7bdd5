{{- $name := quote .Release.Name -}}
apiVersion: v1
kind: Service
metadata: { name: {{ $name }} }
spec:
  clusterIP: None
  # Pods find each other before they are ready, and while they wait to stop.
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports: [{ name: peer, port: 11115 }, { name: gateway, port: 30000 }]
---
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }}-web }
spec:
  selector: { silo-of: {{ $name }} }
  ports: [{ name: http, port: 80, targetPort: http }]
  {{- if .Values.stickySessions }}
  sessionAffinity: ClientIP
  {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: {{ $name }} }
spec:
  podSelector: { matchLabels: { silo-of: {{ $name }} } }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: { matchLabels: { silo-of: {{ $name }} } } }]
    - ports: [{ port: 8080 }{{ if .Values.podMonitor.enabled }}, { port: 9464 }{{ end }}]
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports: [{ port: 30000 }, { port: 11115 }]
    {{- end }}
{{- end }}
{{- if .Values.podMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson .Values.podMonitor.labels }}
spec:
  selector: { matchLabels: { silo-of: {{ $name }} } }
  podMetricsEndpoints: [{ port: metrics }]
{{- end }}
