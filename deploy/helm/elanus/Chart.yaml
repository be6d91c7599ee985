apiVersion: v2
name: elanus
description: An Elanus cluster over existing etcd, Kafka and S3 services
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.27.0-0"
