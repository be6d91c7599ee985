{{- $config := deepCopy .Values.config -}}
{{- if include "elanus.isCluster" . -}}
{{- $_ := required "set config.etcd.endpoints" .Values.config.etcd.endpoints -}}
{{- $_ := required "set config.minio.address" .Values.config.minio.address -}}
{{- if and .Values.config.minio.useIAM (eq .Values.config.minio.cloudProvider "azure") -}}
{{- $_ := required "set config.minio.accessKeyID to the name of the storage account" .Values.config.minio.accessKeyID -}}
{{- end -}}
{{- if not $config.kafka.brokerList -}}
{{- $config = merge (omit $config "kafka") (dict "mq" (dict "type" "object")) -}}
{{- end -}}
{{- $config = mergeOverwrite (include "elanus.locations" . | fromYaml) $config -}}
{{- else -}}
{{- $config = omit $config "etcd" "kafka" "minio" -}}
{{- $_ := set $config "elanus" (omit ($config.elanus | default dict) "cache") -}}
{{- if not $config.elanus }}{{ $config = omit $config "elanus" }}{{ end -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
data:
  elanus.yaml: | {{- toYaml $config | nindent 4 }}
