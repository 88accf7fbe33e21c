{{- define "highwater.consoleFiles" -}}
client.properties: |
  security.protocol={{ include "highwater.protocol" . }}
  {{- if (.Values.sasl).secretName }}
  sasl.mechanism=SCRAM-SHA-512
  {{- end }}
  {{- if .Values.tls.secretName }}
  ssl.truststore.type=PEM
  ssl.truststore.location=/etc/highwater-tls/{{ .Values.tls.truststoreKey }}
  {{- end }}
  {{- if .Values.console.clientSecretName }}
  ssl.keystore.type=PEM
  ssl.keystore.location=/etc/highwater-client/{{ .Values.tls.keystoreKey }}
  {{- end }}
{{- if .Values.console.httpsSecretName }}
https.properties: |
  ssl.keystore.type=PEM
  ssl.keystore.location=/etc/highwater-https/{{ .Values.tls.keystoreKey }}
{{- end }}
{{- end }}

{{- if (.Values.console).enabled }}
{{- $console := .Values.console }}
{{- if and (not (.Values.sasl).secretName) (not $console.noLogin) }}
{{- fail "the console has no login without sasl.secretName: set that, or let everyone who reaches the console use it with console.noLogin=true" }}
{{- end }}
{{- if and (.Values.sasl).secretName $console.noLogin }}
{{- fail "console.noLogin cannot be used with sasl.secretName, because the console has no password of its own" }}
{{- end }}
{{- $isLoginPlain := and (.Values.sasl).secretName (not $console.httpsSecretName) }}
{{- if and $isLoginPlain (not $console.allowPlainHttp) }}
{{- fail "the console would take passwords over plain HTTP: set console.httpsSecretName, or accept that with console.allowPlainHttp=true" }}
{{- end }}
{{- if and (eq .Values.tls.clientAuth "required") (not $console.clientSecretName) }}
{{- fail "with tls.clientAuth=required, the console needs a certificate in console.clientSecretName" }}
{{- end }}
{{- if and (eq .Values.tls.clientAuth "none") $console.clientSecretName }}
{{- fail "console.clientSecretName needs tls.clientAuth" }}
{{- end }}
{{- include "highwater.checkVolumes" (list "console." $console (list "files" "tls" "client" "https")) }}
{{- $name := printf "%s-console" (include "highwater.name" .) }}
{{- $selector := include "highwater.consoleSelector" . | fromYaml }}
{{- $labels := merge dict $selector (include "highwater.labels" . | fromYaml) }}
{{- $host := printf "%s.%s" $name .Release.Namespace }}
{{- $hosts := list $name $host (printf "%s.svc" $host) (printf "%s.svc.%s" $host .Values.clusterDomain) }}
{{- /* Each volume's Secret and its one entry. The console must not get the nodes' private key. */}}
{{- $secrets := dict }}
{{- with .Values.tls.secretName }}{{ $_ := set $secrets "tls" (list . $.Values.tls.truststoreKey) }}{{ end }}
{{- with $console.clientSecretName }}{{ $_ := set $secrets "client" (list . $.Values.tls.keystoreKey) }}{{ end }}
{{- with $console.httpsSecretName }}{{ $_ := set $secrets "https" (list . $.Values.tls.keystoreKey) }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
data:
  {{- include "highwater.consoleFiles" . | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    {{- toYaml $selector | nindent 4 }}
  ports:
    - name: {{ ternary "http" "https" (empty $console.httpsSecretName) }}
      port: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  # Logins are kept in memory, so a second pod would not know them.
  replicas: 1
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "highwater.podLabels" (list $ $selector $console.podLabels) | nindent 8 }}
      annotations:
        highwater/files-checksum: {{ include "highwater.consoleFiles" . | sha256sum | quote }}
        {{- with $console.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      # A redrive may take a minute to finish.
      terminationGracePeriodSeconds: 70
      {{- include "highwater.pod" (list $ $console) | nindent 6 }}
      containers:
        - name: console
          {{- include "highwater.container" (list $ $console) | nindent 10 }}
          command:
            - highwater
            - console
            - --listen=:8080
            - --bootstrap={{ (include "highwater.pools" . | fromYaml).broker.domain }}:9092
            - --command-config=/etc/highwater/client.properties
            {{- range concat $hosts ($console.allowHosts | default list) }}
            - {{ printf "--allow-host=%s" . | quote }}
            {{- end }}
            {{- if $console.httpsSecretName }}
            - --tls-config=/etc/highwater/https.properties
            {{- end }}
            {{- if $isLoginPlain }}
            - --allow-plain-http
            {{- end }}
            {{- if $console.noLogin }}
            - --no-login
            {{- end }}
            {{- if $console.readOnly }}
            - --read-only
            {{- end }}
            {{- range $console.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env: {{ $console.env | default list | toJson }}
          ports:
            - name: console
              containerPort: 8080
          # The page does not depend on the brokers, so the console stays reachable during an outage.
          {{- range list "livenessProbe" "readinessProbe" }}
          {{ . }}:
            httpGet:
              path: /
              port: console
              scheme: {{ ternary "HTTP" "HTTPS" (empty $console.httpsSecretName) }}
            timeoutSeconds: 10
            failureThreshold: 6
          {{- end }}
          volumeMounts:
            - name: files
              mountPath: /etc/highwater
              readOnly: true
            {{- range $volume, $_ := $secrets }}
            - name: {{ $volume }}
              mountPath: /etc/highwater-{{ $volume }}
              readOnly: true
            {{- end }}
            {{- with $console.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: files
          configMap:
            name: {{ $name }}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret:
            secretName: {{ first $secret | quote }}
            items:
              - key: {{ last $secret | quote }}
                path: {{ last $secret | quote }}
        {{- end }}
        {{- with $console.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  policyTypes: ["Ingress"]
  ingress:
    # By default the console must not be a way around the restriction of the client port.
    - from: {{ .Values.networkPolicy.console | default .Values.networkPolicy.clients | toJson }}
      ports:
        - port: 8080
{{- end }}
{{- end }}
