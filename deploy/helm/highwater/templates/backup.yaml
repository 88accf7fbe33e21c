{{/* The name differs, so that the nodes' Services and PodMonitor do not take a backup's pod for a node. */}}
{{- define "highwater.backupSelector" -}}
app.kubernetes.io/name: highwater-backup
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- if (.Values.backup).enabled }}
{{- $backup := .Values.backup }}
{{- $location := required "set backup.location, such as s3://bucket/prefix" $backup.location }}
{{- $isKept := and (contains "://" $location) (not (hasPrefix "file:" $location)) }}
{{- range $backup.extraVolumeMounts }}{{ $isKept = or $isKept (hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" $location)) }}{{ end }}
{{- if not $isKept }}
{{- fail "backup.location must be an object store, or a path in one of backup.extraVolumeMounts: anything else ends with the pod" }}
{{- end }}
{{- include "highwater.checkVolumes" (list "backup." $backup (list "files" "tls")) }}
{{- $selector := include "highwater.backupSelector" . | fromYaml }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "highwater.name" . }}-backup
  labels:
    {{- merge dict $selector (include "highwater.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  schedule: {{ $backup.schedule | default "0 * * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # Each attempt resumes the one before it.
      backoffLimit: 2
      template:
        metadata:
          labels:
            {{- include "highwater.podLabels" (list $ $selector $backup.podLabels) | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "highwater.pod" (list $ $backup) | nindent 10 }}
          {{- with include "highwater.serviceAccount" . }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          containers:
            - name: backup
              {{- include "highwater.container" (list $ $backup) | nindent 14 }}
              command:
                - sh
                - -ec
                # An expiry reads the whole latest cut. With the age counted from midnight, only one run a day has anything to expire.
                # It also follows a failed backup, because the location may be full.
                - |
                  highwater backup create "$LOCATION" ${STORE_CONFIG:+--store-config "$STORE_CONFIG"} "$@" || status=$?
                  {{- with $backup.keepDays }}
                  age=$(({{ int . }} * 86400 + $(date +%s) % 86400))
                  highwater backup expire "$LOCATION" ${STORE_CONFIG:+--store-config "$STORE_CONFIG"} --older-than "${age}s"
                  {{- end }}
                  exit "${status:-0}"
                - backup
                {{- range $backup.extraArgs }}
                - {{ quote . }}
                {{- end }}
              env:
                - name: LOCATION
                  value: {{ quote $location }}
                - name: STORE_CONFIG
                  value: {{ $backup.storeConfig | default "" | quote }}
                {{- include "highwater.clientEnv" . | nindent 16 }}
                {{- with $backup.env }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
              volumeMounts:
                - name: files
                  mountPath: /etc/highwater
                  readOnly: true
                {{- if .Values.tls.secretName }}
                - name: tls
                  mountPath: /etc/highwater-tls
                  readOnly: true
                {{- end }}
                {{- with $backup.extraVolumeMounts }}
                {{- toYaml . | nindent 16 }}
                {{- end }}
          volumes:
            - name: files
              configMap:
                name: {{ include "highwater.name" . }}
            {{- with .Values.tls.secretName }}
            - name: tls
              secret:
                secretName: {{ quote . }}
            {{- end }}
            {{- with $backup.extraVolumes }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}
