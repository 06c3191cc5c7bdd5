{{- $name := .Release.Name }}
{{- $settings := dict
  "Orleans__Quorleans__DataDirectory" "/data"
  "Orleans__Quorleans__Address" (printf "$(POD).%s.%s.svc" $name .Release.Namespace)
  "Orleans__Quorleans__Zone" "$(POD_ZONE)"
  "Orleans__Quorleans__MayCreateStore" (.Values.newStore | default false) }}
{{- with .Values.archive.url }}
{{- $_ := set $settings "Orleans__Quorleans__Archive" . }}
{{- $_ = set $settings "Orleans__Quorleans__ArchiveRetention" (printf "%d.00:00:00" (int $.Values.archive.retentionDays)) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ quote $name }}, labels: { silo-of: {{ quote $name }} } }
spec:
  serviceName: {{ quote $name }}
  replicas: {{ if include "app.stopped" . }}0{{ else }}{{ .Values.replicas }}{{ end }}
  # After a full stop, no pod is ready before a majority runs.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: {{ quote $name }} } }
  template:
    metadata:
      {{- include "app.metadata" (list . (dict "app" $name "silo-of" $name)) | nindent 6 }}
    spec:
      {{- include "app.pod" . | nindent 6 }}
      # The last minute is for the application's own stop.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds .Values.stopWaitSeconds 60 }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.machines }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          labelSelector: { matchLabels: { app: {{ quote $name }} } }
          {{- if eq $rule "required" }}
          whenUnsatisfiable: DoNotSchedule
          minDomains: 3
          {{- else }}
          whenUnsatisfiable: ScheduleAnyway
          {{- end }}
        {{- end }}
      # The scheduler ignores the preferences above for machines without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: {{ quote $name }} } } }
      containers:
        - name: app
          {{- include "app.container" (list . true) | nindent 10 }}
          {{- include "app.silo" (list . $settings) | nindent 10 }}
      volumes: [{ name: tmp, emptyDir: {} }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        {{- include "app.volume" . | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ quote $name }} }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: {{ quote $name }} } }
{{- if not .Values.serviceAccount.name }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $name }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
