apiVersion: v2
name: troupe
description: A cluster of Troupe nodes
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
