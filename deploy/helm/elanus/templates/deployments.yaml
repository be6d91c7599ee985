{{- if ge (int .Values.drain.delaySeconds) (int .Values.drain.timeoutSeconds) }}
{{- fail "drain.delaySeconds must be less than drain.timeoutSeconds" }}
{{- end }}
{{- $isCluster := include "elanus.isCluster" . }}
{{- range $role, $values := include "elanus.roles" . | fromYaml }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "elanus.name" $ }}-{{ $role }}
  labels:
    {{- include "elanus.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $role }}
spec:
  {{- if $isCluster }}
  replicas: {{ int $values.replicas }}
  # A new pod is ready before an old one drains, so there is always one to take over.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  {{- else }}
  replicas: 1
  # Only one process can open the data directory.
  strategy: {type: Recreate}
  {{- end }}
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "elanus.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $role }}
  template:
    metadata:
      labels:
        {{- include "elanus.labels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ $role }}
        {{- if and (include "elanus.isCluster" $) $.Values.config.minio.useIAM (eq $.Values.config.minio.cloudProvider "azure") }}
        azure.workload.identity/use: "true"
        {{- end }}
      annotations:
        # Settings are read at startup, so a change must replace the pods.
        checksum/config: {{ toYaml $.Values.config | sha256sum }}
        {{- with $.Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "elanus.name" $ }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add (int $.Values.drain.timeoutSeconds) 15 }}
      imagePullSecrets: {{- toYaml $.Values.image.pullSecrets | nindent 8 }}
      securityContext: {{- toYaml $.Values.podSecurityContext | nindent 8 }}
      {{- $spread := include "elanus.antiAffinity" (dict "root" $ "role" $role) | fromYaml }}
      affinity: {{- merge (deepCopy ($values.affinity | default $.Values.affinity)) $spread | toYaml | nindent 8 }}
      nodeSelector: {{- $values.nodeSelector | default $.Values.nodeSelector | toYaml | nindent 8 }}
      tolerations: {{- $values.tolerations | default $.Values.tolerations | toYaml | nindent 8 }}
      containers:
        - name: {{ $role }}
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args: [{{ $role }}, --config, /etc/elanus/elanus.yaml{{ if not $isCluster }}, --data, /var/lib/elanus/elanus-data{{ end }}]
          env: {{- include "elanus.env" $ | nindent 12 }}
          ports:
            {{- if eq $role (include "elanus.clientRole" $) }}
            - {name: client, containerPort: 19530}
            {{- end }}
            {{- if $isCluster }}
            - {name: internal, containerPort: 19531}
            {{- end }}
            - {name: management, containerPort: 9091}
          startupProbe:
            httpGet: {path: /livez, port: management}
            periodSeconds: 2
            failureThreshold: 150
          # Liveness does not depend on the stores: restarting a pod does not help when they are down.
          livenessProbe:
            httpGet: {path: /livez, port: management}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: management}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- include "elanus.resources" (dict "root" $ "role" $role "values" $values) | nindent 12 }}
          securityContext: {{- toYaml $.Values.securityContext | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/elanus, readOnly: true}
            - {name: files, mountPath: /var/lib/elanus}
            - {name: tmp, mountPath: /tmp}
            {{- with $.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "elanus.name" $ }}
        {{- if $isCluster }}
        - {name: files, emptyDir: {}}
        {{- else }}
        - name: files
          persistentVolumeClaim:
            claimName: {{ $.Values.persistence.existingClaim | default (include "elanus.name" $) }}
        {{- end }}
        # Compression libraries and models unpack their native code here.
        - {name: tmp, emptyDir: {}}
        {{- with $.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
