{{- $name := include "highwater.name" . }}
{{- $layout := include "highwater.layout" . }}
{{- if and (eq .Values.roles "combined") (lt (int .Values.brokers.replicas) (int .Values.controllers.replicas)) }}
{{- fail "with combined roles, brokers.replicas must be at least controllers.replicas" }}
{{- end }}
{{- if and (not .Values.tls.secretName) (ne .Values.tls.clientAuth "none") }}
{{- fail "tls.clientAuth needs tls.secretName" }}
{{- end }}
{{- if and .Values.controllers.grown (eq (int .Values.controllers.replicas) 1) }}
{{- fail "controllers.grown needs controllers.replicas above 1" }}
{{- end }}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "metadata" "annotations" "highwater/layout" $layout }}
{{- $beforeGrowth := regexReplaceAll `controllers=\d+(.*) grown=true` $layout "controllers=1${1}" }}
{{- if not (has $installed (list $layout $beforeGrowth)) }}
{{- fail (printf "a running cluster cannot change from '%s' to '%s'; see docs/kubernetes.md#what-cannot-change" $installed $layout) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "highwater.labels" . | nindent 4 }}
  annotations:
    highwater/layout: {{ $layout | quote }}
data:
  {{- include "highwater.files" . | nindent 2 }}
