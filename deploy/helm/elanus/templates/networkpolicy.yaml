{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "elanus.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- if include "elanus.isCluster" . }}
    - ports: [{port: 19531}]
      from:
        - podSelector:
            matchLabels: {{- include "elanus.selector" . | nindent 14 }}
    {{- end }}
    - ports: [{port: 19530}]
      from: {{- toYaml .Values.networkPolicy.clientsFrom | nindent 8 }}
    {{- with .Values.networkPolicy.managementFrom }}
    - ports: [{port: 9091}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
