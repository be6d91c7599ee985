apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
  annotations: {{- toYaml .Values.serviceAccount.annotations | nindent 4 }}
# Elanus does not call the Kubernetes API. A web identity token is mounted separately.
automountServiceAccountToken: false
