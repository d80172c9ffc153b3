apiVersion: v2
name: troupe
description: A cluster of Troupe nodes
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
