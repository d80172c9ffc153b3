# As many nodes in each zone, or one more.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: troupe
spec:
  template:
    spec:
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: troupe
