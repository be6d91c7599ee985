{{- if and (include "elanus.isCluster" .) .Values.podDisruptionBudget.enabled }}
{{- range $role := include "elanus.roles" . | fromYaml | keys | sortAlpha }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "elanus.name" $ }}-{{ $role }}
  labels: {{- include "elanus.labels" $ | nindent 4 }}
spec:
  maxUnavailable: {{ $.Values.podDisruptionBudget.maxUnavailable }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "elanus.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
{{- end }}
{{- end }}
