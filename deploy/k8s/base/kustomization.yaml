# What all clusters have in common. It is no cluster by itself: an overlay adds the store.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

# Clusters in one namespace differ in the value of this label. No second label joins it, as Kubernetes refuses a change
# of the selector of a StatefulSet that exists.
labels:
  - pairs:
      app.kubernetes.io/name: troupe
    includeSelectors: true

resources:
  - service-account.yaml
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  - network-policy.yaml

# The nodes' settings: docs/reference/settings.md, in capitals. An overlay adds or replaces single ones with
# "behavior: merge". The map's name ends in a hash of its contents, so that a change restarts the pods, one
# after the other.
configMapGenerator:
  - name: troupe-settings
    envs:
      - settings.env

images:
  - name: troupe
    newTag: local
