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

{{- /* The two jobs reach the same server and the same backups. The server is the source of one and the target of the other. */}}
{{- range $job, $side := dict "backup" "source" "restore" "target" }}
{{- $own := eq $job "backup" | ternary $b $b.restore }}
{{- $podLabels := merge (dict "app.kubernetes.io/component" $job) $labels }}
{{- $user := $own.user | default $b.user }}
{{- $secrets := dict }}
{{- $login := "" }}
{{- $passwordFile := "" }}
{{- if $v.tls.enabled }}{{ $_ := set $secrets "tls" $v.tls.existingSecret }}{{ end }}
{{- with $own.identitySecret }}{{ $_ := set $secrets "age" . }}{{ end }}
{{- if $v.auth.enabled }}
{{- $login = print (urlquery $user) ":@" }}
{{- $passwordFile = include "sigrun.passwordFile" (list $v.auth $user) }}
{{- if hasPrefix "/secrets/existing/" $passwordFile }}
{{- $_ := set $secrets "existing" (tpl $v.auth.usersExistingSecret $) }}
{{- else }}
{{- $_ := set $secrets "backup" (print $name "-" $job) }}
{{- $passwordFile = "/secrets/backup/password" }}
---
apiVersion: v1
kind: Secret
{{ include "sigrun.metadata" (list $ (print "-" $job)) }}
stringData:
  password: {{ dig $user "password" "" $v.auth.aclUsers | quote }}
{{- end }}
{{- end }}
{{- $follows := and $b.follow (eq $job "backup") }}
---
{{- if $follows }}
apiVersion: apps/v1
kind: Deployment
{{ include "sigrun.metadata" (list $ "-backup") }}
{{- /* This is indented as deeply as the spec of a job, so that both can have the same template. */}}
spec:
      replicas: 1
      strategy: {type: Recreate}
      selector: {matchLabels: {{ toJson $podLabels }}}
{{- else }}
apiVersion: batch/v1
kind: CronJob
{{ include "sigrun.metadata" (list $ (print "-" $job)) }}
spec:
  {{- if eq $job "backup" }}
  schedule: {{ quote $b.schedule }}
  {{- else }}
  # Only a template for "kubectl create job --from". Even if somebody resumes it, February 31 never comes.
  suspend: true
  schedule: "0 0 31 2 *"
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: {{ eq $job "backup" | ternary 2 0 }}
      activeDeadlineSeconds: 43200 # a run that hangs would keep all later ones from starting
{{- end }}
      template:
        metadata:
          labels: {{ merge dict $podLabels $v.commonLabels | toJson }}
        spec:
          restartPolicy: {{ $follows | ternary "Always" "Never" }}
          serviceAccountName: {{ include "sigrun.serviceAccount" $ }}
          automountServiceAccountToken: {{ $v.serviceAccount.automount }}
          enableServiceLinks: false
          securityContext: {{ toJson $v.podSecurityContext }}
          nodeSelector: {{ toJson $v.nodeSelector }}
          tolerations: {{ toJson $v.tolerations }}
          imagePullSecrets: {{ include "sigrun.pullSecrets" $ }}
          containers:
            - name: {{ $job }}
              image: {{ include "sigrun.image" $ }}
              imagePullPolicy: {{ $v.image.pullPolicy }}
              args:
                - sigrun
                - {{ $job }}
                - {{ $b.s3.url | default "/data" | quote }}
                - --name={{ $.Release.Namespace }}/{{ $name }}
                {{- if eq $job "backup" }}
                - --keep={{ $b.keep }}
                {{- end }}
                {{- range $own.recipients }}
                - --recipient={{ . }}
                {{- end }}
                {{- if $own.identitySecret }}
                - --identity=/secrets/age/identity
                {{- end }}
                {{- if $follows }}
                - --follow
                {{- end }}
                - --{{ $side }}={{ $v.tls.enabled | ternary "rediss" "redis" }}://{{ $login }}{{ $b.host | default $name }}:{{ $v.service.port }}
                {{- with $b.s3.endpoint }}
                - --s3-endpoint={{ . }}
                {{- end }}
                {{- if $v.tls.enabled }}
                - --{{ $side }}-cacert=/secrets/tls/{{ $v.tls.caPublicKey }}
                {{- if $v.tls.requireClientCertificate }}
                - --{{ $side }}-cert=/secrets/tls/{{ $v.tls.serverPublicKey }}
                - --{{ $side }}-key=/secrets/tls/{{ $v.tls.serverKey }}
                {{- end }}
                {{- end }}
                {{- range $own.extraArgs }}
                - {{ quote . }}
                {{- end }}
              {{- with $passwordFile }}
              env: [{name: SIGRUN_{{ upper $side }}_PASSWORD_FILE, value: {{ quote . }}}]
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
