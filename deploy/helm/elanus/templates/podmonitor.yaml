{{- if (.Values.podMonitor).enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | fromYaml | merge (deepCopy .Values.podMonitor.labels) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "elanus.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: management
      # The alerting rules expect one job per cluster, whose name starts with elanus.
      relabelings:
        - {targetLabel: job, replacement: {{ printf "elanus/%s/%s" .Release.Namespace .Release.Name | quote }}}
      {{- with .Values.podMonitor.basicAuthSecret }}
      basicAuth:
        username: {name: {{ . | quote }}, key: username}
        password: {name: {{ . | quote }}, key: password}
      {{- end }}
{{- end }}
