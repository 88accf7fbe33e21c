{{/*
What the pods of the nodes and of the console share.

`helm upgrade --reuse-values` ignores a new chart's values.yaml. Every value that was added after 0.3.0 may therefore be missing, and
defaults that are not empty belong in the templates.
*/}}

{{/* Takes a list of defaults and overrides. Unlike `merge`, it replaces nested maps as a whole. */}}
{{- define "highwater.override" -}}
{{- $result := first . -}}
{{- range $key, $value := last . }}{{ $_ := set $result $key $value }}{{ end -}}
{{- toYaml $result -}}
{{- end }}

{{/* Fields of a pod's spec. Takes a list of the root context and the component's values. */}}
{{- define "highwater.pod" -}}
{{- $values := (first .).Values -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if not $values.platformAssignsUser -}}
{{- $context = merge $context (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) -}}
{{- end -}}
# A Service named "kafka" would inject KAFKA_* variables, which a node would read as settings.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  {{- include "highwater.override" (list $context $values.podSecurityContext) | nindent 2 }}
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with (last .).nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with (last .).tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Fields of a container. Takes the same list. */}}
{{- define "highwater.container" -}}
{{- $values := (first .).Values -}}
{{- $context := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
image: {{ required "set image.repository" $values.image.repository }}:{{ $values.image.tag | default (first .).Chart.AppVersion }}
imagePullPolicy: {{ $values.image.pullPolicy }}
resources:
  {{- (last .).resources | default dict | toYaml | nindent 2 }}
securityContext:
  {{- include "highwater.override" (list $context $values.containerSecurityContext) | nindent 2 }}
{{- end }}

{{/* Takes a list of the root context, the selector and the user's pod labels. */}}
{{- define "highwater.podLabels" -}}
{{- $labels := merge dict (last . | default dict) ((first .).Values.commonLabels | default dict) -}}
{{- range $key, $value := index . 1 -}}
{{- if hasKey $labels $key }}{{ fail (printf "remove the label %s from the values, because the chart selects pods by it" $key) }}{{ end -}}
{{- end -}}
{{- merge $labels (index . 1) | toYaml -}}
{{- end }}

{{/* Kubernetes would reject these mistakes only when it creates a pod. Takes a list of a prefix, its values and the chart's volumes. */}}
{{- define "highwater.checkVolumes" -}}
{{- $names := list -}}
{{- range (index . 1).extraVolumes -}}
{{- if has .name (concat $names (last $)) }}{{ fail (printf "%sextraVolumes: the name %s is taken" (first $) .name) }}{{ end -}}
{{- $names = append $names .name -}}
{{- end -}}
{{- $paths := list "/var/lib/highwater" "/etc/highwater" "/etc/highwater-tls" "/etc/highwater-client" "/etc/highwater-https" -}}
{{- if has "tmp" (last .) }}{{ $paths = append $paths "/tmp" }}{{ end -}}
{{- range (index . 1).extraVolumeMounts -}}
{{- if not (has .name $names) }}{{ fail (printf "%sextraVolumeMounts: extraVolumes has no volume %s" (first $) .name) }}{{ end -}}
{{- if has (clean .mountPath) $paths }}{{ fail (printf "%sextraVolumeMounts: the path %s is taken" (first $) .mountPath) }}{{ end -}}
{{- $paths = append $paths (clean .mountPath) -}}
{{- end -}}
{{- end }}

{{- define "highwater.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (ternary "" (include "highwater.name" $) (not .create)) }}{{ end -}}
{{- end }}

{{/* The variables with which a command logs in as a node. */}}
{{- define "highwater.clientEnv" -}}
- name: HIGHWATER_BOOTSTRAP
  value: {{ (include "highwater.pools" . | fromYaml).broker.domain }}:9092
- name: HIGHWATER_COMMAND_CONFIG
  value: /etc/highwater/client.properties
{{- with ($.Values.sasl).secretName }}
- name: HIGHWATER_NODE_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ quote . }}
      key: {{ $.Values.sasl.passwordKey | default "password" | quote }}
{{- end }}
{{- end }}
