{{/* The prefix of all names. It leaves room for the longest role within 63 characters. */}}
{{- define "elanus.name" -}}
{{- ternary .Release.Name (printf "%s-elanus" .Release.Name) (contains "elanus" .Release.Name) | trunc 49 | trimSuffix "-" -}}
{{- end -}}

{{- define "elanus.selector" -}}
app.kubernetes.io/name: elanus
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "elanus.labels" -}}
{{ include "elanus.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* Empty for a standalone server. */}}
{{- define "elanus.isCluster" -}}
{{- if ne .Values.profile "standalone" }}true{{ end -}}
{{- end -}}

{{/* The command of the pods that serve clients. */}}
{{- define "elanus.clientRole" -}}
{{- get (dict "roles" "proxy" "nodes" "node" "standalone" "standalone") .Values.profile -}}
{{- end -}}

{{/* The values of each Deployment by its command, as YAML. */}}
{{- define "elanus.roles" -}}
{{- ternary .Values.roles (pick .Values (include "elanus.clientRole" .)) (eq .Values.profile "roles") | toYaml -}}
{{- end -}}

{{/*
The default settings that keep a release apart from the others in the same stores, as YAML. A namespace has no dot and no slash, so
different releases get different values. An installed cluster keeps the values that it has, because others would make it appear empty.
*/}}
{{- define "elanus.locations" -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "elanus.name" .) | dig "data" "elanus.yaml" "" | fromYaml -}}
{{- $root := printf "elanus/%s/%s" .Release.Namespace .Release.Name -}}
{{- if hasKey $installed "etcd" -}}
etcd: {rootPath: {{ dig "etcd" "rootPath" "by-dev" $installed | quote }}}
minio: {rootPath: {{ dig "minio" "rootPath" "files" $installed | quote }}}
msgChannel: {chanNamePrefix: {cluster: {{ dig "msgChannel" "chanNamePrefix" "cluster" "by-dev" $installed | quote }}}}
{{- else -}}
etcd: {rootPath: {{ quote $root }}}
minio: {rootPath: {{ quote $root }}}
msgChannel: {chanNamePrefix: {cluster: {{ printf "%s.%s" .Release.Namespace .Release.Name | quote }}}}
{{- end -}}
{{- end -}}

{{/* The environment of every role. */}}
{{- define "elanus.env" -}}
{{- $secrets := dict "ELANUS_COMMON_SECURITY_DEFAULTROOTPASSWORD" "root-password" -}}
{{- if include "elanus.isCluster" . -}}
{{- $_ := set $secrets "ELANUS_CLUSTER_SECRET" "cluster-secret" -}}
{{- if .Values.config.minio.useIAM -}}
{{- else if eq .Values.config.minio.cloudProvider "gcpnative" -}}
{{- $_ := set $secrets "ELANUS_MINIO_GCPCREDENTIALJSON" "gcp-credential-json" -}}
{{- else -}}
{{- $secrets = merge $secrets (dict "ELANUS_MINIO_ACCESSKEYID" "s3-access-key" "ELANUS_MINIO_SECRETACCESSKEY" "s3-secret-key") -}}
{{- end -}}
{{- end -}}
- {name: JAVA_OPTS, value: {{ .Values.javaOptions | quote }}}
- {name: ELANUS_PROXY_BIND, value: 0.0.0.0}
- {name: ELANUS_PROXY_PORT, value: "19530"}
- {name: ELANUS_MANAGEMENT_BIND, value: 0.0.0.0}
- {name: ELANUS_COMMON_HTTP_MANAGEMENTPORT, value: "9091"}
- {name: ELANUS_COMMON_GRACEFULSTOPTIMEOUT, value: {{ int .Values.drain.timeoutSeconds }}s}
{{- if include "elanus.isCluster" . }}
- {name: ELANUS_CLUSTER_BIND, value: 0.0.0.0}
- {name: ELANUS_CLUSTER_PORT, value: "19531"}
- name: ELANUS_CLUSTER_ADDRESS
  valueFrom:
    fieldRef: {fieldPath: status.podIP}
- {name: ELANUS_CLUSTER_DRAINDELAY, value: {{ int .Values.drain.delaySeconds }}s}
- {name: ELANUS_LOCALSTORAGE_PATH, value: /var/lib/elanus/files}
{{- end }}
{{- range $variable, $key := $secrets }}
- name: {{ $variable }}
  valueFrom:
    secretKeyRef:
      name: {{ $.Values.secrets.existingSecret | default (include "elanus.name" $) }}
      key: {{ $key }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* Spreads the pods of a role over nodes. Takes a dict with root and role. */}}
{{- define "elanus.antiAffinity" -}}
{{- $labels := include "elanus.selector" .root | fromYaml | merge (dict "app.kubernetes.io/component" .role) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels) -}}
podAntiAffinity:
{{- if eq .root.Values.antiAffinity "required" }}
  requiredDuringSchedulingIgnoredDuringExecution:
    - {{ toJson $term }}
{{- else }}
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm: {{ toJson $term }}
{{- end }}
{{- end -}}

{{/*
The resources of a role's container, as YAML. Takes a dict with root, role and the role's values. A kubelet that is short of disk space first
evicts the pods that exceed their request, so that covers the block cache, and 2 GiB for temporary files and logs.
*/}}
{{- define "elanus.resources" -}}
{{- $resources := deepCopy (.values.resources | default dict) -}}
{{- $cache := dig "elanus" "cache" "maxBytes" 0 .root.Values.config | int64 -}}
{{- $isNamed := or (dig "requests" "ephemeral-storage" "" $resources) (dig "limits" "ephemeral-storage" "" $resources) -}}
{{- if and $cache (has .role (list "querynode" "datanode" "node")) (not $isNamed) -}}
{{- $resources = merge $resources (dict "requests" (dict "ephemeral-storage" (printf "%dMi" (add (div $cache 1048576) 2048)))) -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end -}}
