{{- if .Values.podMonitor.enabled }}
{{- $settings := include "highwater.server" . }}
{{- if and (regexMatch `(?m)^authorizer\.class\.name=.` $settings) (not (regexMatch `(?mi)^metrics\.allow\.unprotected=true$` $settings)) }}
{{- fail "with ACLs, the nodes refuse scrapes, because the metrics name all topics and groups: add `metrics.allow.unprotected: true` to config, and name your Prometheus in networkPolicy.metrics" }}
{{- end }}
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
