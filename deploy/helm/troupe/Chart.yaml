apiVersion: v2
name: troupe
description: A cluster of Troupe nodes
type: application
version: 0.6.0-dev
appVersion: 0.6.0-dev
kubeVersion: ">=1.27.0-0"
