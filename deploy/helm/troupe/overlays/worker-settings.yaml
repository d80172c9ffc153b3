# Made from deploy/k8s by deploy/helm/make-chart.
# Runs TypeScript, Python or other kinds in a container next to each node. Add it to an overlay under
# "components:", and set the image and TROUPE_WORKER_KINDS. See docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

configMapGenerator:
  - name: __NAME__-settings
    behavior: merge
    literals:
      - TROUPE_WORKER_LISTEN=/run/troupe/workers

patches:
  - path: worker.yaml
