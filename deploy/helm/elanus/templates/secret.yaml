{{- if not .Values.secrets.existingSecret -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "elanus.name" . }}
  labels: {{- include "elanus.labels" . | nindent 4 }}
stringData:
  {{- with .Values.secrets }}
  root-password: {{ required "set secrets.rootPassword or secrets.existingSecret" .rootPassword | quote }}
  {{- if include "elanus.isCluster" $ }}
  cluster-secret: {{ required "set secrets.clusterSecret or secrets.existingSecret" .clusterSecret | quote }}
  {{- if $.Values.config.minio.useIAM }}
  {{- else if eq $.Values.config.minio.cloudProvider "gcpnative" }}
  gcp-credential-json: {{ required "set secrets.gcpCredentialJSON or config.minio.useIAM" .gcpCredentialJSON | quote }}
  {{- else }}
  s3-access-key: {{ required "set secrets.s3AccessKey or config.minio.useIAM" .s3AccessKey | quote }}
  s3-secret-key: {{ required "set secrets.s3SecretKey or config.minio.useIAM" .s3SecretKey | quote }}
  {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
