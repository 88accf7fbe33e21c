{{/* The prefix of all names. It leaves space for "-controller" and the hash in a pod's revision label. */}}
{{- define "highwater.name" -}}
{{- $name := ternary .Release.Name (printf "%s-highwater" .Release.Name) (contains "highwater" .Release.Name) -}}
{{- if gt (len $name) 41 }}{{ fail (printf "the name %s has more than 41 characters: choose a shorter release name" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "highwater.selector" -}}
app.kubernetes.io/name: highwater
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "highwater.labels" -}}
{{ include "highwater.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The StatefulSets, by component. Each has a headless Service of the same name. */}}
{{- define "highwater.pools" -}}
{{- $name := include "highwater.name" . -}}
{{- $suffix := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain -}}
{{- $isSeparate := eq .Values.roles "separate" -}}
broker:
  name: {{ $name }}
  domain: {{ $name }}.{{ $suffix }}
  firstNodeId: {{ ternary 100 0 $isSeparate }}
  values: {{ toJson .Values.brokers }}
{{- if $isSeparate }}
controller:
  name: {{ $name }}-controller
  domain: {{ $name }}-controller.{{ $suffix }}
  firstNodeId: 0
  values: {{ toJson .Values.controllers }}
{{- end }}
{{- end }}

{{- define "highwater.voters" -}}
{{- $pools := include "highwater.pools" . | fromYaml -}}
{{- $pool := $pools.controller | default $pools.broker -}}
{{- range $id := until (int .Values.controllers.replicas) -}}
{{ if $id }},{{ end }}{{ $id }}@{{ $pool.name }}-{{ $id }}.{{ $pool.domain }}:9093
{{- end -}}
{{- end }}

{{/* What a rolling restart cannot change. */}}
{{- define "highwater.layout" -}}
roles={{ .Values.roles }} controllers={{ .Values.controllers.replicas }} tls={{ not (empty .Values.tls.secretName) }}
{{- end }}

{{- define "highwater.stores" -}}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/highwater-tls/{{ .Values.tls.keystoreKey }}
ssl.truststore.type: PEM
ssl.truststore.location: /etc/highwater-tls/{{ .Values.tls.truststoreKey }}
{{- end }}

{{/* Writes a map as a properties file. */}}
{{- define "highwater.properties" -}}
{{- range $key, $value := . }}
{{- /* Helm reads numbers as floats, and would print 1073741824 with an exponent. */}}
{{- $text := ternary (toString $value) (toJson $value) (kindIs "string" $value) }}
{{- printf "%s=%s\n" $key ($text | replace "\\" "\\\\" | replace "\n" "\\n") }}
{{- end }}
{{- end }}

{{/* The settings that all nodes share. scripts/start.sh adds the others. */}}
{{- define "highwater.server" -}}
{{- $protocol := ternary "PLAINTEXT" "SSL" (empty .Values.tls.secretName) -}}
{{- $fixed := dict
  "controller.quorum.voters" (include "highwater.voters" .)
  "controller.listener.names" "CONTROLLER"
  "listener.security.protocol.map" (printf "CLIENTS:%s,CONTROLLER:%s" $protocol $protocol)
  "log.dirs" "/var/lib/highwater/data"
  "metrics.listen" ":9644" -}}
{{- if .Values.tls.secretName -}}
{{- $fixed = merge $fixed (include "highwater.stores" . | fromYaml) (dict
  "listener.name.controller.ssl.client.auth" "required"
  "listener.name.clients.ssl.client.auth" .Values.tls.clientAuth) -}}
{{- end -}}
{{- if eq (toString .Values.allowFounding) "false" }}{{ $_ := set $fixed "cluster.founding.enable" "false" }}{{ end -}}
{{- $reserved := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "broker.rack" "log.dir"
  "controller.quorum.bootstrap.servers" "metrics.security.protocol" -}}
{{- range $key := concat $reserved (keys $fixed) -}}
{{- if hasKey $.Values.config $key }}{{ fail (printf "remove %s from config, because the chart manages it" $key) }}{{ end -}}
{{- end -}}
{{- $replicas := min 3 (int .Values.brokers.replicas) -}}
{{- $minIsr := max 1 (sub $replicas 1) -}}
{{- $settings := dict
  "default.replication.factor" $replicas
  "offsets.topic.replication.factor" $replicas
  "transaction.state.log.replication.factor" $replicas
  "min.insync.replicas" $minIsr
  "transaction.state.log.min.isr" $minIsr -}}
{{- range $key, $value := .Values.config }}{{ $_ := set $settings $key $value }}{{ end -}}
{{- include "highwater.properties" (merge $settings $fixed) -}}
{{- end }}

{{/* The files in /etc/highwater. */}}
{{- define "highwater.files" -}}
server.properties: |
  {{- include "highwater.server" . | trim | nindent 2 }}
client.properties: |
  {{- if .Values.tls.secretName }}
  security.protocol=SSL
  {{- include "highwater.properties" (include "highwater.stores" . | fromYaml) | trim | nindent 2 }}
  {{- else }}
  security.protocol=PLAINTEXT
  {{- end }}
{{ (.Files.Glob "scripts/*").AsConfig }}
{{- end }}
