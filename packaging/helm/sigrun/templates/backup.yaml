{{- if .Values.backup.enabled }}
{{- $v := .Values }}
{{- $b := $v.backup }}
{{- $name := include "sigrun.fullname" . }}
{{- if eq (empty $b.s3.url) (empty $b.persistentVolumeClaimName) }}
{{- fail "backup needs either s3.url or persistentVolumeClaimName" }}
{{- end }}
{{- /* Under the servers' name, these pods would count for their services, disruption budget and anti-affinity. */}}
{{- $labels := include "sigrun.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/name" (print (include "sigrun.name" . | trunc 56) "-backup") }}

{{- $secrets := dict }}
{{- $login := "" }}
{{- $passwordFile := "" }}
{{- if $v.tls.enabled }}{{ $_ := set $secrets "tls" $v.tls.existingSecret }}{{ end }}
{{- if $v.auth.enabled }}
{{- $login = print (urlquery $b.user) ":@" }}
{{- $passwordFile = include "sigrun.passwordFile" (list $v.auth $b.user) }}
{{- if hasPrefix "/secrets/existing/" $passwordFile }}
{{- $_ := set $secrets "existing" (tpl $v.auth.usersExistingSecret .) }}
{{- else }}
{{- $_ := set $secrets "backup" (print $name "-backup") }}
{{- $passwordFile = "/secrets/backup/password" }}
apiVersion: v1
kind: Secret
{{ include "sigrun.metadata" (list . "-backup") }}
stringData:
  password: {{ dig $b.user "password" "" $v.auth.aclUsers | quote }}
---
{{- end }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
{{ include "sigrun.metadata" (list . "-backup") }}
spec:
  schedule: {{ quote $b.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 43200 # a run that hangs would keep all later ones from starting
      template:
        metadata:
          labels: {{ merge dict $labels $v.commonLabels | toJson }}
        spec:
          restartPolicy: Never
          serviceAccountName: {{ include "sigrun.serviceAccount" . }}
          automountServiceAccountToken: {{ $v.serviceAccount.automount }}
          enableServiceLinks: false
          securityContext: {{ toJson $v.podSecurityContext }}
          nodeSelector: {{ toJson $v.nodeSelector }}
          tolerations: {{ toJson $v.tolerations }}
          imagePullSecrets: {{ include "sigrun.pullSecrets" . }}
          containers:
            - name: backup
              image: {{ include "sigrun.image" . }}
              imagePullPolicy: {{ $v.image.pullPolicy }}
              args:
                - sigrun
                - backup
                - {{ $b.s3.url | default "/data" | quote }}
                - --name={{ .Release.Namespace }}/{{ $name }}
                - --keep={{ $b.keep }}
                - --source={{ $v.tls.enabled | ternary "rediss" "redis" }}://{{ $login }}{{ $b.host | default $name }}:{{ $v.service.port }}
                {{- with $b.s3.endpoint }}
                - --s3-endpoint={{ . }}
                {{- end }}
                {{- if $v.tls.enabled }}
                - --source-cacert=/secrets/tls/{{ $v.tls.caPublicKey }}
                {{- if $v.tls.requireClientCertificate }}
                - --source-cert=/secrets/tls/{{ $v.tls.serverPublicKey }}
                - --source-key=/secrets/tls/{{ $v.tls.serverKey }}
                {{- end }}
                {{- end }}
                {{- range $b.extraArgs }}
                - {{ quote . }}
                {{- end }}
              {{- with $passwordFile }}
              env: [{name: SIGRUN_SOURCE_PASSWORD_FILE, value: {{ quote . }}}]
              {{- end }}
              {{- with $b.s3.existingSecret }}
              envFrom: [{secretRef: {name: {{ quote . }}}}]
              {{- end }}
              resources: {{ toJson $b.resources }}
              securityContext: {{ toJson $v.securityContext }}
              volumeMounts:
                - {name: data, mountPath: /data}
                {{- range $volume, $_ := $secrets }}
                - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}, readOnly: true}
                {{- end }}
          volumes:
            {{- with $b.persistentVolumeClaimName }}
            - {name: data, persistentVolumeClaim: {claimName: {{ . }}}}
            {{- else }}
            - {name: data, emptyDir: {}}
            {{- end }}
            {{- range $volume, $secret := $secrets }}
            - {name: {{ $volume }}, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
            {{- end }}
{{- if hasKey $v.networkPolicy "ingress" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "sigrun.metadata" (list . "-backup") }}
spec:
  podSelector:
    matchLabels: {{- include "sigrun.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ toJson $labels }}}}]
      ports: [{port: 6379}]
{{- end }}
{{- end }}
