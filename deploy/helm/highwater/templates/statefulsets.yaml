{{- include "highwater.checkVolumes" (list "" .Values (list "data" "files" "tmp" "tls")) }}
{{- $pools := include "highwater.pools" . | fromYaml }}
{{- range $component, $pool := $pools }}
{{- $selector := set (include "highwater.selector" $ | fromYaml) "app.kubernetes.io/component" $component }}
{{- $hasRacks := $.Values.racks.enabled }}
{{- $isExternal := and ($.Values.external).enabled (eq $component "broker") }}
{{- /* A node that is the only broker or the only controller can never stop safely. */}}
{{- $waits := and (gt (int $.Values.safeStopSeconds) 0) (gt (int $pool.values.replicas) 1) }}
{{- /* Server-side apply cannot remove the default `rollingUpdate`, and the API server's error would come after other objects have changed. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" $.Release.Namespace $pool.name }}
{{- range dig "metadata" "managedFields" list $installed }}
{{- if and (eq .operation "Apply") $installed.spec.updateStrategy.rollingUpdate }}
{{- $patch := `{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}` }}
{{- fail (printf "first turn off Kubernetes' own rolling update, which restarts nothing: kubectl --namespace %s patch statefulset %s --patch '%s'" $.Release.Namespace $pool.name $patch) }}
{{- end }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $pool.name }}
  labels:
    {{- include "highwater.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $pool.name }}
  replicas: {{ $pool.values.replicas }}
  # A new cluster needs all voters. With OrderedReady, the first pod would wait for ever.
  podManagementPolicy: Parallel
  # With that policy, Kubernetes' rolling update would stop a pod while another is down. scripts/update.sh replaces the pods instead.
  updateStrategy:
    type: OnDelete
    # Removes the default that an existing StatefulSet has.
    rollingUpdate: null
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "highwater.podLabels" (list $ $selector $.Values.podLabels) | nindent 8 }}
      annotations:
        # Restarts the pods when their settings change.
        highwater/files-checksum: {{ include "highwater.files" $ | sha256sum | quote }}
        {{- with $.Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      # The preStop hook's wait and its last check, and then 60 s for the controlled shutdown.
      terminationGracePeriodSeconds: {{ add $.Values.safeStopSeconds 85 }}
      {{- include "highwater.pod" (list $ $pool.values) | nindent 6 }}
      {{- with include "highwater.serviceAccount" $ }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $.Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- if $.Values.onePodPerNode }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- toYaml $selector | nindent 18 }}
      {{- end }}
      {{- if $hasRacks }}
      topologySpreadConstraints:
        - topologyKey: {{ $.Values.racks.topologyKey }}
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- toYaml $selector | nindent 14 }}
      {{- end }}
      containers:
        - name: highwater
          {{- include "highwater.container" (list $ $pool.values) | nindent 10 }}
          command: ["sh", "/etc/highwater/start.sh"]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POOL
              value: {{ $component }}
            - name: DOMAIN
              value: {{ $pool.domain }}
            - name: FIRST_NODE_ID
              value: {{ $pool.firstNodeId | quote }}
            - name: VOTERS
              value: {{ $.Values.controllers.replicas | quote }}
            - name: SAFE_STOP_SECONDS
              value: {{ int $.Values.safeStopSeconds | quote }}
            # These let the scripts, and `kubectl exec POD -- highwater ...`, reach the cluster.
            {{- include "highwater.clientEnv" $ | nindent 12 }}
            {{- if and $hasRacks (eq $component "broker") }}
            - name: RACK_LABEL
              value: {{ $.Values.racks.podLabel }}
            - name: RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ $.Values.racks.podLabel }}']
            {{- end }}
            {{- if $isExternal }}
            # Not a list of addresses, because adding a broker would then restart the others.
            - name: EXTERNAL_ADDRESS
              value: {{ $.Values.external.address | quote }}
            - name: EXTERNAL_TYPE
              value: {{ $.Values.external.type | quote }}
            - name: EXTERNAL_FIRST_PORT
              value: {{ include "highwater.externalPort" (list $ 0) | quote }}
            - name: HOST_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            {{- end }}
            {{- with $.Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            {{- if eq $component "broker" }}
            - name: clients
              containerPort: 9092
            {{- end }}
            {{- if $isExternal }}
            - name: external
              containerPort: 9094
            {{- end }}
            - name: controller
              containerPort: 9093
            - name: metrics
              containerPort: 9644
          # Never use /ready for liveness: a restart repairs neither a lost quorum nor a full disk.
          livenessProbe:
            httpGet:
              path: /health
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            # A hung node does not handle SIGTERM, and must not get the pod's whole grace period.
            terminationGracePeriodSeconds: 20
          readinessProbe:
            exec:
              command: ["sh", "/etc/highwater/ready.sh"]
            periodSeconds: 5
            timeoutSeconds: 30
          {{- if $waits }}
          lifecycle:
            preStop:
              exec:
                command: ["sh", "/etc/highwater/pre-stop.sh"]
          {{- end }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/highwater
            - name: files
              mountPath: /etc/highwater
              readOnly: true
            - name: tmp
              mountPath: /tmp
            {{- if $.Values.tls.secretName }}
            - name: tls
              mountPath: /etc/highwater-tls
              readOnly: true
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: files
          configMap:
            name: {{ include "highwater.name" $ }}
        - name: tmp
          emptyDir: {}
        {{- with $.Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ . | quote }}
        {{- end }}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # Kubernetes rejects any change here, so commonLabels do not apply.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with $pool.values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $pool.values.storage.size }}
{{- end }}
