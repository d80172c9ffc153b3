# Made from deploy/k8s by deploy/helm/make-chart.
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
---
apiVersion: v1
data:
  TROUPE_CLUSTER_SECRET_FILE: ""
  TROUPE_DRAIN_TIMEOUT: 60s
  TROUPE_GOSSIP: "off"
  TROUPE_HTTP_LISTEN: 127.0.0.1:7780
  TROUPE_HTTP_TLS: "off"
  TROUPE_INSECURE: "on"
  TROUPE_JOIN: ""
  TROUPE_KINDS: gigbook.so
  TROUPE_LISTEN: 0.0.0.0:7700
  TROUPE_LOG_FORMAT: json
  TROUPE_MEMORY_MAX: 512MiB
  TROUPE_PROBE_LISTEN: 0.0.0.0:7781
  TROUPE_RPC_MEMORY_MAX: 64MiB
  TROUPE_RUN_FOLDER: /run/troupe-node
  TROUPE_STOP_LINGER: 5s
  TROUPE_STOP_TIMEOUT: 100s
  TROUPE_STORE: sqlite:/var/lib/troupe/troupe.db
  TROUPE_TRAIL_MAX: 64MiB
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__-settings-5mfg9t7745
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
spec:
  ports:
  - name: calls
    port: 7700
    targetPort: calls
  selector:
    app.kubernetes.io/name: __NAME__
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/component: nodes
    app.kubernetes.io/name: __NAME__
  name: __NAME__-nodes
spec:
  clusterIP: None
  ports:
  - name: calls
    port: 7700
    targetPort: calls
  - name: peers
    port: 7701
    targetPort: peers
  - name: gossip
    port: 7702
    targetPort: gossip
  - name: probes
    port: 7781
    targetPort: probes
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: __NAME__
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
spec:
  minReadySeconds: 10
  podManagementPolicy: Parallel
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: __NAME__
  serviceName: __NAME__-nodes
  template:
    metadata:
      labels:
        app.kubernetes.io/name: __NAME__
    spec:
      automountServiceAccountToken: false
      containers:
      - env:
        - name: POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: TROUPE_ADVERTISE
          value: $(POD_IP):7700
        - name: TROUPE_POD_UID
          valueFrom:
            fieldRef:
              fieldPath: metadata.uid
        - name: TROUPE_ZONE
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
        envFrom:
        - configMapRef:
            name: __NAME__-settings-5mfg9t7745
        image: troupe:local
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: probes
          periodSeconds: 10
          timeoutSeconds: 5
        name: node
        ports:
        - containerPort: 7700
          name: calls
        - containerPort: 7701
          name: peers
        - containerPort: 7702
          name: gossip
        - containerPort: 7780
          name: http
        - containerPort: 7781
          name: probes
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: probes
          periodSeconds: 2
          timeoutSeconds: 2
        resources:
          limits:
            memory: 1536Mi
          requests:
            cpu: 500m
            memory: 1536Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 120
          httpGet:
            path: /startupz
            port: probes
          periodSeconds: 1
          timeoutSeconds: 2
        volumeMounts:
        - mountPath: /var/lib/troupe
          name: data
        - mountPath: /run/troupe-node
          name: run
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: __NAME__
      terminationGracePeriodSeconds: 240
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: __NAME__
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir:
          medium: Memory
          sizeLimit: 80Mi
        name: run
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
spec:
  ingress:
  - from:
    - podSelector: {}
    ports:
    - port: calls
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: __NAME__
    ports:
    - port: peers
    - port: gossip
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
    - namespaceSelector:
        matchLabels:
          metrics: enabled
    ports:
    - port: probes
  podSelector:
    matchLabels:
      app.kubernetes.io/name: __NAME__
  policyTypes:
  - Ingress
