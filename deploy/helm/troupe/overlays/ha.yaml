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
  acl: |
    # Access rules: see docs/reference/acl.md. Anything not allowed here is denied.

    # Applications with the client certificate can call entities, but cannot drain nodes, export or purge.
    bind write client
    # Operators use "kubectl exec", where the CLI has the node's certificate.
    bind operate node:*
kind: ConfigMap
metadata:
  name: __NAME__-access
---
apiVersion: v1
data:
  PGSSLROOTCERT: /etc/troupe/store/ca.crt
  TROUPE_ACL: /etc/troupe/access/acl
  TROUPE_CLUSTER_SECRET_FILE: ""
  TROUPE_DRAIN_TIMEOUT: 60s
  TROUPE_HTTP_LISTEN: 0.0.0.0:7780
  TROUPE_HTTP_TLS: "on"
  TROUPE_JOIN: dns:__NAME__-nodes:7702
  TROUPE_KINDS: gigbook.so
  TROUPE_LISTEN: 0.0.0.0:7700
  TROUPE_LOG_FORMAT: json
  TROUPE_MEMORY_MAX: 512MiB
  TROUPE_PROBE_LISTEN: 0.0.0.0:7781
  TROUPE_RPC_MEMORY_MAX: 64MiB
  TROUPE_RUN_FOLDER: /run/troupe-node
  TROUPE_STOP_LINGER: 5s
  TROUPE_STOP_TIMEOUT: 100s
  TROUPE_TLS_CA: /etc/troupe/tls/ca.crt
  TROUPE_TLS_CERT: /etc/troupe/tls/tls.crt
  TROUPE_TLS_KEY: /etc/troupe/tls/tls.key
  TROUPE_TRAIL_MAX: 64MiB
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__-settings-g7md4tf64m
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
spec:
  ports:
  - name: http
    port: 7780
    targetPort: http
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
  replicas: 3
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
        - name: TROUPE_STORE
          valueFrom:
            secretKeyRef:
              key: url
              name: __NAME__-store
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
            name: __NAME__-settings-g7md4tf64m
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
        - mountPath: /etc/troupe/access
          name: access
          readOnly: true
        - mountPath: /etc/troupe/tls
          name: tls
          readOnly: true
        - mountPath: /etc/troupe/store
          name: store-ca
          readOnly: true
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
        minDomains: 3
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
      - labelSelector:
          matchLabels:
            app.kubernetes.io/name: __NAME__
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: __NAME__-access
        name: access
      - csi:
          driver: csi.cert-manager.io
          readOnly: true
          volumeAttributes:
            csi.cert-manager.io/dns-names: ${POD_NAME}.__NAME__-nodes.${POD_NAMESPACE}.svc,__NAME__,__NAME__.${POD_NAMESPACE},__NAME__.${POD_NAMESPACE}.svc,__NAME__.${POD_NAMESPACE}.svc.cluster.local,localhost
            csi.cert-manager.io/duration: 2400h
            csi.cert-manager.io/fs-group: "10001"
            csi.cert-manager.io/issuer-name: __NAME__
            csi.cert-manager.io/key-usages: digital signature,key encipherment,server
              auth,client auth
            csi.cert-manager.io/uri-sans: troupe://__CLUSTER__/node/${POD_NAME}
        name: tls
      - name: store-ca
        secret:
          items:
          - key: ca.crt
            path: ca.crt
          optional: true
          secretName: __NAME__-store
      - emptyDir:
          medium: Memory
          sizeLimit: 80Mi
        name: run
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: __NAME__
  name: __NAME__
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: __NAME__
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: __NAME__-ca
spec:
  commonName: __NAME__-ca
  duration: 87600h
  isCA: true
  issuerRef:
    kind: Issuer
    name: __NAME__-root
  privateKey:
    algorithm: ECDSA
    size: 256
  secretName: __NAME__-ca
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: __NAME__-client
spec:
  duration: 2160h
  issuerRef:
    kind: Issuer
    name: __NAME__
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
    size: 256
  secretName: __NAME__-client
  uris:
  - troupe://__CLUSTER__/user/client
  usages:
  - digital signature
  - client auth
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: __NAME__
spec:
  ca:
    secretName: __NAME__-ca
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: __NAME__-root
spec:
  selfSigned: {}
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
    - port: http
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
