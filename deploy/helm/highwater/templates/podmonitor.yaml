{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "highwater.name" . }}
  labels:
    {{- merge (include "highwater.labels" . | fromYaml) .Values.podMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "highwater.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        # The alert rules expect one job for each cluster, with a name that begins with "highwater".
        - targetLabel: job
          replacement: {{ include "highwater.job" . }}
        # A pod keeps its name when it restarts, but not its address.
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
