{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "highwater.name" . }}
  labels:
    {{- include "highwater.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "highwater.selector" . | nindent 6 }}
  policyTypes: ["Ingress"]
  ingress:
    # The scripts of the probe and the hook are clients too.
    - from:
        - podSelector:
            matchLabels:
              {{- include "highwater.selector" . | nindent 14 }}
      ports:
        - port: 9092
        - port: 9093
    {{- if (.Values.console).enabled }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "highwater.consoleSelector" . | nindent 14 }}
      ports:
        - port: 9092
    {{- end }}
    {{- if (.Values.backup).enabled }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "highwater.backupSelector" . | nindent 14 }}
      ports:
        - port: 9092
    {{- end }}
    - from: {{ toJson .Values.networkPolicy.clients }}
      ports:
        - port: 9092
    {{- if (.Values.external).enabled }}
    - from: {{ .Values.networkPolicy.external | default list | toJson }}
      ports:
        - port: 9094
    {{- end }}
    - from: {{ toJson .Values.networkPolicy.metrics }}
      ports:
        - port: 9644
{{- end }}
