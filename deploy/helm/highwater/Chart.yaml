apiVersion: v2
name: highwater
description: A Kafka-compatible broker
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.28.0-0"
