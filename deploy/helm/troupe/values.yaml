# Troupe's manual explains these values in docs/operations/kubernetes.md.

app:
  # The image built from the Dockerfile of `troupe init-deploy`. Without it, the pods run `image` and `worker.image`.
  image: ""
  # A Secret with DATABASE_URL and TROUPE_SECRET. All its keys become variables. The default is the StatefulSet's
  # name: RELEASE-troupe, or RELEASE if that contains troupe.
  secret: ""
  # The application's own variables, such as {MAIL_FROM: shop@example.com}. Put numbers in quotes.
  env: {}
  # More sources of variables, such as [{configMapRef: {name: shop}}].
  envFrom: []

# Routes a host name to the HTTP port of app.image. tlsSecret names the Secret with its certificate.
# Put the controller's addresses in the setting http-proxies, so that limits apply to each visitor's own address.
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}

# sqlite-dev: one trial node. postgres: three nodes with a shared secret. ha: three nodes in three zones, with
# certificates and an ACL.
overlay: postgres

# The image of a plain node, if app.image is not set.
image: troupe:local
imagePullSecrets: []

# Number of nodes. null uses the overlay's default.
replicas: null

# Node settings, named as in docs/reference/settings.md. cluster defaults to the StatefulSet's name. For example:
#   http-proxies: 10.244.0.0/16
#   stop-budget: 60s
# The pod's terminationGracePeriodSeconds follows stop-budget (25s with app.image), stop-linger, task-grace and
# stop-timeout.
settings: {}

# TLS mode for the database, unless its URL sets one. verify-full needs the key ca.crt in the Secret with the URL.
sslmode: verify-full

# ACL text that replaces the rules in app.image, or those of the overlay ha.
acl: ""

# Overrides for the node container's resources. Adjust the settings memory-max and rpc-memory-max to match.
resources: {}

# Overrides for the pod spec. Containers are merged by name; other named items are added or replaced:
#   tolerations: [{key: dedicated, operator: Exists}]
#   containers: [{name: node, env: [{name: TZ, value: UTC}]}]
pod: {}
podAnnotations: {}

# Without app.image: the image of a worker container next to each node. List its kinds in the setting worker-kinds.
worker:
  image: ""

# A Job migrates the schema before each install and upgrade. If it fails, the nodes are left unchanged.
# pod overrides the Job's pod spec.
migrate:
  enabled: true
  pod: {}

# Creates a ServiceMonitor for the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
