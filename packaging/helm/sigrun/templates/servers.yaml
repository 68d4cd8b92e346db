{{- $v := .Values }}
{{- $name := include "sigrun.fullname" . }}
{{- /* The members of a group keep the primary's names and labels, so that an upgrade can turn it into the founder. */}}
{{- $primary := dict "role" "primary" "suffix" "" "count" ($v.quorum.enabled | ternary $v.quorum.members 1) }}
{{- if $v.dataStorage.enabled }}
{{- $primary = merge $primary (dict "claim" $v.dataStorage.persistentVolumeClaimName "size" $v.dataStorage.requestedSize
      "storageClass" $v.dataStorage.className "accessModes" $v.dataStorage.accessModes "subPath" $v.dataStorage.subPath
      "labels" $v.dataStorage.labels "annotations" $v.dataStorage.annotations
      "retention" (dict "whenDeleted" (or $v.dataStorage.keepPvc $v.quorum.shards | empty | ternary "Delete" "Retain"))) }}
{{- $_ := required "dataStorage needs requestedSize or persistentVolumeClaimName" (or $primary.claim $primary.size) }}
{{- else if and (not $v.quorum.enabled) (or $v.replica.enabled $v.dataStorage.persistentVolumeClaimName) }}
{{- fail "set dataStorage.enabled, or the primary comes back empty after a restart" }}
{{- end }}
{{- $sets := list }}
{{- range include "sigrun.groups" . | fromJsonArray }}{{ $sets = append $sets (merge . $primary) }}{{ end }}
{{- if $v.replica.enabled }}
{{- $sets = append $sets (merge (dict "role" "replica" "component" "replica" "suffix" "-replica" "count" $v.replica.replicas
      "retention" $v.replica.persistentVolumeClaimRetentionPolicy) $v.replica.persistence) }}
{{- end }}

{{- $secrets := dict }}
{{- if $v.auth.enabled }}
{{- $_ := set $secrets "users" (print $name "-auth") }}
{{- with $v.auth.usersExistingSecret }}{{ $_ := set $secrets "existing" (tpl . $) }}{{ end }}
{{- end }}
{{- if $v.tls.enabled }}
{{- $_ := set $secrets "tls" (required "tls needs existingSecret" $v.tls.existingSecret) }}
{{- end }}
{{- if $v.quorum.enabled }}
{{- $_ := set $secrets "quorum" (tpl $v.quorum.existingSecret $ | default (print $name "-quorum")) }}
{{- end }}

{{- $claimsTier := and $v.tier.enabled $v.tier.persistent }}
{{- $resources := $v.resources }}
{{- if and $v.tier.enabled (not $claimsTier) }}
{{- /* The scheduler does not look at the sizeLimit of an emptyDir. */}}
{{- $resources = merge (deepCopy ($resources | default dict)) (dict "requests" (dict "ephemeral-storage" $v.tier.size)) }}
{{- end }}

{{- range $sets }}
{{- $claimsData := and .size (not .claim) }}
{{- $env := deepCopy $v.env }}
{{- if $secrets.existing }}
{{- $_ := set $env "SIGRUN_REQUIREPASS_FILE" (include "sigrun.passwordFile" (list $v.auth "default")) }}
{{- end }}
{{- if $secrets.quorum }}
{{- $_ := set $env "SIGRUN_QUORUM_SECRET_FILE" (print "/secrets/quorum/" $v.quorum.secretKey) }}
{{- end }}
{{- $hasPriority := and $v.quorum.enabled $v.quorum.priorities }}
{{- if $hasPriority }}
{{- $_ := set $env "SIGRUN_QUORUM_PRIORITY_FILE" "/config/priority-$(POD_INDEX)" }}
{{- end }}
{{- if and $v.auth.enabled (eq .role "replica") }}
{{- $_ := set $env "SIGRUN_PRIMARYAUTH_FILE" (include "sigrun.passwordFile" (list $v.auth $v.replica.replicationUser)) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "sigrun.metadata" (list $ .suffix) }}
  annotations: {{ toJson $v.workloadAnnotations }}
spec:
  replicas: {{ .count }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "sigrun.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ .component }}
  template:
    metadata:
      labels: {{- include "sigrun.labels" $ | nindent 8 }}
        app.kubernetes.io/component: {{ .component }}
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        checksum/config: {{ include (print $.Template.BasePath "/config.yaml") $ | sha256sum | quote }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "sigrun.serviceAccount" $ }}
      automountServiceAccountToken: {{ $v.serviceAccount.automount }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ $v.terminationGracePeriodSeconds }}
      securityContext: {{ toJson $v.podSecurityContext }}
      {{- range $field := list "priorityClassName" "runtimeClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with get $v $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      affinity: {{ include "sigrun.affinity" (list $ .component) }}
      imagePullSecrets: {{ include "sigrun.pullSecrets" $ }}
      {{- with $v.extraInitContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: sigrun
          image: {{ include "sigrun.image" $ }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args: [/config/{{ .role }}.conf]
          {{- with $env }}
          env:
            {{- if $hasPriority }}
            - name: POD_INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            {{- end }}
            {{- range $variable, $value := . }}
            - {name: {{ $variable }}, value: {{ quote $value }}}
            {{- end }}
          {{- end }}
          ports:
            - {name: tcp, containerPort: 6379}
            - {name: metrics, containerPort: {{ $v.metrics.port }}}
            {{- if $v.quorum.enabled }}
            - {name: quorum, containerPort: 16379}
            {{- with $v.quorum.localPort }}
            - {name: local, containerPort: {{ . }}}
            {{- end }}
            {{- end }}
          {{- range $field, $path := dict "startupProbe" "/livez" "livenessProbe" "/livez" "readinessProbe" "/readyz" }}
          {{- $probe := get $v $field }}
          {{- if $probe.enabled }}
          {{- $standard := set (omit $probe "enabled" "customProbe") "httpGet" (dict "path" $path "port" "metrics") }}
          {{ $field }}: {{- $probe.customProbe | default $standard | toYaml | nindent 12 }}
          {{- end }}
          {{- end }}
          {{- with $v.preStopSeconds }}
          lifecycle:
            preStop:
              sleep: {seconds: {{ . }}}
          {{- end }}
          resources: {{ toJson $resources }}
          securityContext: {{ toJson $v.securityContext }}
          volumeMounts:
            - {name: data, mountPath: /data{{ with .subPath }}, subPath: {{ quote . }}{{ end }}}
            {{- if $v.tier.enabled }}
            - {name: tier, mountPath: /tier}
            {{- end }}
            - {name: config, mountPath: /config, readOnly: true}
            {{- if $v.quorum.enabled }}
            - {name: members, mountPath: /members, readOnly: true}
            {{- end }}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with $v.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        {{- if $v.quorum.enabled }}
        - {name: members, configMap: {name: {{ $name }}{{ .suffix }}-members}}
        {{- end }}
        {{- range $volume, $secret := $secrets }}
        - {name: {{ $volume }}, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
        {{- end }}
        {{- if and $v.tier.enabled (not $claimsTier) }}
        - {name: tier, emptyDir: {sizeLimit: {{ $v.tier.size }}}}
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if .claim }}
        - {name: data, persistentVolumeClaim: {claimName: {{ .claim }}}}
  {{- else if not .size }}
        - {name: data, emptyDir: {}}
  {{- end }}
  {{- if or $claimsData $claimsTier }}
  {{- with .retention }}
  persistentVolumeClaimRetentionPolicy: {{ toJson . }}
  {{- end }}
  volumeClaimTemplates:
  {{- end }}
  {{- if $claimsData }}
    - metadata:
        name: data
        {{- include "sigrun.given" (pick . "labels" "annotations") | indent 8 }}
      spec:
        accessModes: {{ toJson .accessModes }}
        resources: {requests: {storage: {{ .size }}}}
        {{- with .storageClass }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
  {{- if $claimsTier }}
    - metadata:
        name: tier
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $v.tier.size }}}}
        {{- with $v.tier.className }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
{{- end }}
