{{- $_ := required "set config.etcd.endpoints" .Values.config.etcd.endpoints -}}
{{- $_ := required "set config.kafka.brokerList" .Values.config.kafka.brokerList -}}
{{- $_ := required "set config.minio.address" .Values.config.minio.address -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
data:
  elanus.yaml: | {{- toYaml .Values.config | nindent 4 }}
