apiVersion: v2
name: elanus
description: A standalone Elanus server, or a cluster over an existing etcd and object store
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.27.0-0"
