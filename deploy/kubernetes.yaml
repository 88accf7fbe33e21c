# Three nodes. Set the image and the storage size, then: kubectl apply -f deploy/kubernetes.yaml
# Needs Kubernetes 1.28 or later, for the pod-index label. See docs/kubernetes.md#without-helm.

apiVersion: v1
kind: Service
metadata:
  name: highwater
spec:
  clusterIP: None
  # A pod is ready only once there is a quorum, so the voters must resolve each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: highwater
  ports:
    - name: clients
      port: 9092
    - name: controller
      port: 9093
    - name: metrics
      port: 9644
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: highwater
spec:
  serviceName: highwater
  # Do not scale: the set of voters is fixed.
  replicas: 3
  # A new cluster needs all voters. With OrderedReady, the first pod would wait for ever.
  podManagementPolicy: Parallel
  # With that policy, Kubernetes' rolling update would stop a pod while another is down. So after each change of this file, run:
  #   sh deploy/helm/highwater/scripts/update.sh NAMESPACE highwater
  updateStrategy:
    type: OnDelete
    # Removes the default that an existing StatefulSet has.
    rollingUpdate: null
  selector:
    matchLabels:
      app.kubernetes.io/name: highwater
  template:
    metadata:
      labels:
        app.kubernetes.io/name: highwater
    spec:
      # A Service named "kafka" would inject KAFKA_* variables, which the node would read as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: highwater
      containers:
        - name: highwater
          # Push the image to your own registry: see docs/deployment.md#the-image.
          image: registry.example/highwater:0.6.0
          args: ["start", "/etc/highwater/server.properties", "--environment", "--log-format", "json"]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: DOMAIN
              value: highwater.$(POD_NAMESPACE).svc
            - name: KAFKA_PROCESS_ROLES
              value: broker,controller
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 0@highwater-0.$(DOMAIN):9093,1@highwater-1.$(DOMAIN):9093,2@highwater-2.$(DOMAIN):9093
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).$(DOMAIN):9092
            - name: KAFKA_DEFAULT_REPLICATION_FACTOR
              value: "3"
            - name: KAFKA_MIN_INSYNC_REPLICAS
              value: "2"
          ports:
            - name: clients
              containerPort: 9092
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
            # A hung node does not handle SIGTERM.
            terminationGracePeriodSeconds: 20
          readinessProbe:
            httpGet:
              path: /ready
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 10
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /var/lib/highwater
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: highwater
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: highwater
---
# The controller listener has no authentication, so only the nodes may reach it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: highwater
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: highwater
  policyTypes: ["Ingress"]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: highwater
      ports:
        - port: 9093
    # Add a "from" here to restrict who may connect as a client or read the metrics.
    - ports:
        - port: 9092
        - port: 9644
