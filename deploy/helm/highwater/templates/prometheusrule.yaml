{{- if (.Values.prometheusRule).enabled }}
{{- if not .Values.podMonitor.enabled }}
{{- fail "prometheusRule.enabled needs podMonitor.enabled, because the rules select its job" }}
{{- end }}
{{- $job := printf "job=%q" (include "highwater.job" .) }}
{{- $pods := 0 }}
{{- range include "highwater.pools" . | fromYaml }}{{ $pods = add $pods .values.replicas }}{{ end }}
{{- $disabled := .Values.prometheusRule.disabled | default list }}
{{- $unknown := $disabled }}
{{- $rules := list }}
{{- range (first (.Files.Get "alerts.yml" | fromYaml).groups).rules }}
{{- /* Each selector gets this release's job, so that two releases do not alert for each other. */}}
{{- $expr := regexReplaceAll `\b((?:highwater|process)_\w+)(?:\{([^}]*)\})?` .expr (printf "${1}{%s,${2}}" $job) }}
{{- $expr = $expr | replace ",}" "}" | replace `job=~"highwater.*"` $job }}
{{- $expr = $expr | replace `cronjob=~".*-backup"` (printf `namespace=%q,cronjob="%s-backup"` $.Release.Namespace (include "highwater.name" $)) }}
{{- /* The chart knows the number of pods, so it also notices one that has never started. */}}
{{- if eq .alert "HighwaterNodeAbsent" }}{{ $expr = printf "count by (job) (up{%s}) < %d" $job $pods }}{{ end }}
{{- if not (has .alert $disabled) }}{{ $rules = append $rules (set . "expr" $expr) }}{{ end }}
{{- $unknown = without $unknown .alert }}
{{- end }}
{{- with $unknown }}{{ fail (printf "prometheusRule.disabled: there is no alert %s" (first .)) }}{{ end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "highwater.name" . }}
  labels:
    {{- merge (include "highwater.labels" . | fromYaml) (.Values.prometheusRule.labels | default dict) | toYaml | nindent 4 }}
spec:
  groups:
    - name: highwater
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
