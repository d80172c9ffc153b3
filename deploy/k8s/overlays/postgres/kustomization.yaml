# Three nodes with a PostgreSQL database. The secrets troupe-secret and troupe-store have to be there:
# docs/operations/kubernetes.md has the commands.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - ../../base

configMapGenerator:
  - name: troupe-settings
    behavior: merge
    literals:
      # The database's CA, for sslmode=verify-full in the URL.
      - PGSSLROOTCERT=/etc/troupe/store/ca.crt

patches:
  - path: store.yaml
