{{/* The name differs, so that the nodes' Services and disruption budgets do not take the Job's pod for a node. */}}
{{- define "highwater.updateSelector" -}}
app.kubernetes.io/name: highwater-update
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "highwater.updatePod" -}}
{{- $job := .Values.updateJob | default dict -}}
{{- $placement := pick .Values.brokers "nodeSelector" "tolerations" -}}
{{- $resources := $job.resources | default (dict "requests" (dict "cpu" "50m" "memory" "64Mi")) -}}
{{- $container := include "highwater.container" (list $ (dict "resources" $resources)) | fromYaml -}}
metadata:
  labels:
    {{- include "highwater.podLabels" (list $ (include "highwater.updateSelector" . | fromYaml) $job.podLabels) | nindent 4 }}
spec:
  restartPolicy: OnFailure
  serviceAccountName: {{ include "highwater.name" . }}-update
  {{- set (include "highwater.pod" (list $ $placement) | fromYaml) "automountServiceAccountToken" true | toYaml | nindent 2 }}
  # Kubernetes' image of kubectl has no shell, so it gets ours, with the libraries.
  initContainers:
    - name: shell
      {{- toYaml $container | nindent 6 }}
      command: ["sh", "-c", "cp -RPf /bin /lib* /tools"]
      volumeMounts:
        - name: tools
          mountPath: /tools
  containers:
    - name: update
      {{- set $container "image" ($job.image | default "registry.k8s.io/kubectl:v1.34.3") | toYaml | nindent 6 }}
      command:
        - /tools/bin/sh
        - /etc/highwater/update.sh
        - {{ quote .Release.Namespace }}
        {{- range include "highwater.pools" . | fromYaml }}
        - {{ .name }}
        {{- end }}
      env:
        - name: PATH
          value: /tools/bin:/usr/local/bin:/usr/bin:/bin
        # kubectl keeps a cache in the first, and the shell may write here-documents to the second.
        - name: HOME
          value: /tools
        - name: TMPDIR
          value: /tools
      volumeMounts:
        - name: files
          mountPath: /etc/highwater
          readOnly: true
        - name: tools
          mountPath: /tools
        {{- range list "lib" "lib64" }}
        - name: tools
          mountPath: /{{ . }}
          subPath: {{ . }}
        {{- end }}
  volumes:
    - name: files
      configMap:
        name: {{ include "highwater.name" . }}
    - name: tools
      emptyDir: {}
{{- end }}

{{- if ne (toString (.Values.updateJob).enabled) "false" }}
{{- $name := printf "%s-update" (include "highwater.name" .) }}
{{- $labels := merge (include "highwater.updateSelector" . | fromYaml) (include "highwater.labels" . | fromYaml) }}
{{- $sets := list }}
{{- $pods := list }}
{{- range $pool := include "highwater.pools" . | fromYaml }}
{{- $sets = append $sets $pool.name }}
{{- range until (int $pool.values.replicas) }}{{ $pods = append $pods (printf "%s-%d" $pool.name .) }}{{ end }}
{{- end }}
{{- $pod := include "highwater.updatePod" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
rules:
  - apiGroups: ["apps"]
    resources: ["statefulsets"]
    resourceNames: {{ toJson $sets }}
    verbs: ["get"]
  - apiGroups: [""]
    resources: ["pods"]
    resourceNames: {{ toJson $pods }}
    verbs: ["get", "delete"]
  - apiGroups: [""]
    resources: ["pods/eviction"]
    resourceNames: {{ toJson $pods }}
    verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $name }}
    namespace: {{ quote .Release.Namespace }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # Each change of the pods gets a new Job. It is not a hook, because an update may take longer than Helm's timeout.
  name: {{ $name }}-{{ print $pod (include (print .Template.BasePath "/statefulsets.yaml") .) | sha256sum | trunc 8 }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  # The script retries by itself. It fails only if its pod is stopped, and the update must then go on.
  backoffLimit: 1000
  template:
    {{- $pod | nindent 4 }}
{{- end }}
