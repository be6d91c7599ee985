apiVersion: v1
kind: Service
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "elanus.selector" . | nindent 4 }}
    app.kubernetes.io/component: {{ include "elanus.clientRole" . }}
  ports:
    - {name: client, port: {{ int .Values.service.port }}, targetPort: client}
