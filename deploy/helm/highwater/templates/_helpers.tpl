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

{{/* The name differs, so that the nodes' NetworkPolicy and PodMonitor do not take the console for a node. */}}
{{- define "highwater.consoleSelector" -}}
app.kubernetes.io/name: highwater-console
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "highwater.labels" -}}
{{- $own := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service -}}
{{- range $key, $_ := .Values.commonLabels -}}
{{- if hasKey $own $key }}{{ fail (printf "remove %s from commonLabels, because the chart sets it" $key) }}{{ end -}}
{{- end -}}
{{- merge (include "highwater.selector" . | fromYaml) $own (.Values.commonLabels | default dict) | toYaml -}}
{{- end }}

{{- define "highwater.job" -}}
highwater/{{ .Release.Namespace }}/{{ .Release.Name }}
{{- end }}

{{- define "highwater.protocol" -}}
{{ if (.Values.sasl).secretName }}SASL_{{ end }}{{ ternary "PLAINTEXT" "SSL" (empty .Values.tls.secretName) }}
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

{{/* What a rolling restart cannot change. The text for the values of an older release must stay the same. */}}
{{- define "highwater.layout" -}}
roles={{ .Values.roles }} controllers={{ .Values.controllers.replicas }} tls={{ not (empty .Values.tls.secretName) }}
{{- if (.Values.sasl).secretName }} sasl=true{{ end }}
{{- if .Values.controllers.grown }} grown=true{{ end }}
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
{{- if kindIs "float64" $value }}
{{- /* The largest 64-bit integer, which Kafka uses for "no limit", is rounded up to 2^63. */}}
{{- if eq $text "9223372036854776000" }}{{ $text = "9223372036854775807" }}
{{- else if gt $value 9223372036854775808.0 }}{{ fail (printf "config: %s is too large for a 64-bit integer; quote it if it is text" $key) }}
{{- end }}
{{- end }}
{{- printf "%s=%s\n" $key ($text | replace "\\" "\\\\" | replace "\n" "\\n") }}
{{- end }}
{{- end }}

{{/* The settings that all nodes share. scripts/start.sh adds the others. */}}
{{- define "highwater.server" -}}
{{- $protocol := include "highwater.protocol" . -}}
{{- $fixed := dict
  "controller.listener.names" "CONTROLLER"
  "listener.security.protocol.map" (printf "CLIENTS:%s,CONTROLLER:%s" $protocol $protocol)
  "log.dirs" "/var/lib/highwater/data"
  "metrics.listen" ":9644" -}}
{{- if .Values.controllers.grown -}}
{{- /* With this setting, new controllers join the existing quorum as observers. */ -}}
{{- $_ := set $fixed "controller.quorum.bootstrap.servers" (regexReplaceAll `\d+@` (include "highwater.voters" .) "") -}}
{{- else -}}
{{- $_ := set $fixed "controller.quorum.voters" (include "highwater.voters" .) -}}
{{- end -}}
{{- if .Values.tls.secretName -}}
{{- $fixed = merge $fixed (include "highwater.stores" . | fromYaml) (dict
  "listener.name.controller.ssl.client.auth" "required"
  "listener.name.clients.ssl.client.auth" .Values.tls.clientAuth) -}}
{{- end -}}
{{- if eq (toString .Values.allowFounding) "false" }}{{ $_ := set $fixed "cluster.founding.enable" "false" }}{{ end -}}
{{- $reserved := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "broker.rack" "log.dir"
  "controller.quorum.voters" "controller.quorum.bootstrap.servers" "metrics.security.protocol" -}}
{{- if (.Values.sasl).secretName -}}
{{- $fixed = merge $fixed (dict
  "sasl.mechanism.controller.protocol" "SCRAM-SHA-512"
  "listener.name.controller.sasl.enabled.mechanisms" "SCRAM-SHA-512") -}}
{{- $reserved = concat $reserved (list "sasl.scram.initial.users" "listener.name.clients.sasl.enabled.mechanisms") -}}
{{- end -}}
{{- range $key := concat $reserved (keys $fixed) -}}
{{- if hasKey $.Values.config $key }}{{ fail (printf "remove %s from config, because the chart manages it" $key) }}{{ end -}}
{{- end -}}
{{- /* These settings go into a ConfigMap, which more users can read than a Secret. A placeholder, ${...}, reveals nothing. */ -}}
{{- range $key, $value := .Values.config -}}
{{- $isSecret := and (regexMatch `\.(password|secret|secret\.access\.key|keystore\.key|token)$` $key) (regexMatch `^([^$]|\$[^{])` (toString $value)) -}}
{{- $hasSecret := and (regexMatch `\.(jaas\.config|initial\.users)$` $key) (regexMatch `(?i)(password|secret|user_\S*)\s*=\s*["']?([^"'$\s]|\$[^{])` (toString $value)) -}}
{{- if or $isSecret $hasSecret -}}
{{- $variable := $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper -}}
{{- fail (printf "remove %s from config, because a ConfigMap would show it: put it into a Secret, and add KAFKA_%s with a secretKeyRef to env" $key $variable) -}}
{{- end -}}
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
{{- if (.Values.sasl).secretName -}}
{{- /* Without an authorizer, every user could act as a node. The probe and the hook need the mechanism and the super user. */ -}}
{{- $settings = merge $settings (dict "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer") -}}
{{- $mechanisms := get $settings "sasl.enabled.mechanisms" | toString | nospace | splitList "," -}}
{{- $_ := set $settings "sasl.enabled.mechanisms" (prepend $mechanisms "SCRAM-SHA-512" | compact | uniq | join ",") -}}
{{- $_ := set $settings "super.users" (list "User:highwater" (get $settings "super.users") | compact | join ";") -}}
{{- end -}}
{{- $settings = merge $settings $fixed -}}
{{- if (.Values.external).enabled -}}
{{- $_ := set $settings "listener.security.protocol.map" (printf "%s,EXTERNAL:%s" (get $fixed "listener.security.protocol.map") $protocol) -}}
{{- /* The external listener must not be a way around the authentication of the client listener. */ -}}
{{- range $key, $value := deepCopy $settings -}}
{{- $copy := replace "listener.name.clients." "listener.name.external." $key -}}
{{- if not (hasKey $settings $copy) }}{{ $_ := set $settings $copy $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- include "highwater.properties" $settings -}}
{{- end }}

{{/* The files in /etc/highwater. */}}
{{- define "highwater.files" -}}
server.properties: |
  {{- include "highwater.server" . | trim | nindent 2 }}
client.properties: |
  security.protocol={{ include "highwater.protocol" . }}
  {{- if .Values.tls.secretName }}
  {{- include "highwater.properties" (include "highwater.stores" . | fromYaml) | trim | nindent 2 }}
  {{- end }}
  {{- if (.Values.sasl).secretName }}
  config.providers=env
  config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
  sasl.mechanism=SCRAM-SHA-512
  sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="highwater" password="${env:HIGHWATER_NODE_PASSWORD}";
  {{- end }}
{{ (.Files.Glob "scripts/*").AsConfig }}
{{- end }}
