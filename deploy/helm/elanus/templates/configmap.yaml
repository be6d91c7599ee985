{{- $_ := required "set config.etcd.endpoints" .Values.config.etcd.endpoints -}}
{{- $_ := required "set config.minio.address" .Values.config.minio.address -}}
{{- $config := deepCopy .Values.config -}}
{{- if not $config.kafka.brokerList -}}
{{- $config = merge (omit $config "kafka") (dict "mq" (dict "type" "object")) -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
data:
  elanus.yaml: | {{- toYaml $config | nindent 4 }}
