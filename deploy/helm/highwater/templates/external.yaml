{{/* The port of one broker's Service. Takes a list of the root context and the pod's ordinal. */}}
{{- define "highwater.externalPort" -}}
{{- $external := (first .).Values.external -}}
{{- if eq (toString $external.type) "NodePort" }}{{ add ($external.firstNodePort | default 30094) (last .) }}
{{- else }}{{ $external.port | default 9094 | int }}
{{- end -}}
{{- end }}

{{/* The advertised address of one broker. scripts/start.sh computes the same in the pod, and also replaces {hostIP}. Takes the same list. */}}
{{- define "highwater.externalAddress" -}}
{{- $template := required "set external.address, such as kafka-{ordinal}.example.com:{port}" (first .).Values.external.address -}}
{{- $template | replace "{ordinal}" (toString (last .)) | replace "{port}" (include "highwater.externalPort" .) -}}
{{- end }}

{{- if (.Values.external).enabled }}
{{- $external := .Values.external }}
{{- if not $external.type }}
{{- fail "set external.type to NodePort or LoadBalancer" }}
{{- end }}
{{- $protocol := include "highwater.protocol" . }}
{{- /* Not tls.clientAuth, because `config` can override that for this listener. */}}
{{- $needsCertificate := regexMatch `(?m)^listener\.name\.external\.ssl\.client\.auth=required$` (include "highwater.server" .) }}
{{- if and (eq $protocol "SSL") (not $needsCertificate) (not $external.noLogin) }}
{{- fail "external access needs a login: set sasl.secretName or tls.clientAuth=required, or let everyone who reaches the Services read and delete all topics with external.noLogin=true" }}
{{- end }}
{{- if and (eq $protocol "PLAINTEXT") (not $external.allowPlaintext) }}
{{- fail "external access needs a login: set sasl.secretName, or tls.secretName and tls.clientAuth=required, or let everyone who reaches the Services read and delete all topics with external.allowPlaintext=true" }}
{{- end }}
{{- $isNodePort := eq $external.type "NodePort" }}
{{- $first := include "highwater.externalAddress" (list . 0) }}
{{- if not (regexMatch `^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:]+\]):[0-9]{1,5}$` (replace "{hostIP}" "0" $first)) }}
{{- fail (printf "external.address must give HOST:PORT, with the placeholders {ordinal}, {port} and {hostIP}, but it gives %s" $first) }}
{{- end }}
{{- if and (not $isNodePort) (contains "{hostIP}" $first) }}
{{- fail "{hostIP} in external.address needs external.type=NodePort" }}
{{- end }}
{{- if and (gt (int .Values.brokers.replicas) 1) (eq $first (include "highwater.externalAddress" (list . 1))) }}
{{- fail (printf "external.address gives every broker the address %s: add %s" $first (ternary "{port}" "{ordinal}" $isNodePort)) }}
{{- end }}
{{- if and $isNodePort $external.sourceRanges }}
{{- fail "external.sourceRanges needs external.type=LoadBalancer" }}
{{- end }}
{{- range $ordinal := until (int .Values.brokers.replicas) }}
{{- $pod := printf "%s-%d" (include "highwater.name" $) $ordinal }}
{{- $port := include "highwater.externalPort" (list $ $ordinal) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
  annotations: {{ $external.annotations | default dict | toJson | replace "{ordinal}" (toString $ordinal) }}
spec:
  type: {{ $external.type }}
  # A broker leads partitions before it is ready, and while its preStop hook waits.
  publishNotReadyAddresses: true
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "highwater.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: external
      targetPort: external
      port: {{ $port }}
      {{- if $isNodePort }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
{{- end }}
