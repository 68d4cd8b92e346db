{{- $v := .Values }}
{{- $name := include "sigrun.fullname" . }}
{{- $shards := int $v.quorum.shards }}

{{- /* What is installed now. Argo CD and "helm template" cannot look that up, and so skip these checks. */}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "primary.conf" "" }}
{{- $wasPlain := and $config (not (contains "quorum-sharded yes" $config)) }}
{{- $hadSeveral := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-shard2-members") }}
{{- if and $shards (not $v.quorum.enabled) }}
{{- fail "quorum.shards needs quorum.enabled: each shard is a quorum group" }}
{{- else if and $wasPlain (gt $shards 1) }}
{{- fail "this release is not a cluster yet: set quorum.shards to 1 first, and switch your applications to cluster clients" }}
{{- else if and $hadSeveral (not $shards) }}
{{- fail "a cluster cannot become a plain group again: to keep a single shard, set quorum.shards to 1" }}
{{- end }}

{{- if $shards }}
{{- /* Under the servers' name, these pods would count for their service. */}}
{{- $labels := include "sigrun.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/name" (print (include "sigrun.name" . | trunc 56) "-shards") }}
{{- $user := $v.quorum.jobUser | default "default" }}

{{- /*
A hook drains the surplus shards before Helm deletes them. A rollback runs the hook of the revision that it returns to.
Growing cannot be a hook too: with --wait, Helm would wait for the new pods, which are not ready until they are added.
*/}}
{{- range $job := list "grow" "shrink" }}
{{- $isHook := eq $job "shrink" }}
{{- $suffix := print "-" $job }}
{{- $annotations := dict }}
{{- if $isHook }}
{{- $annotations = dict "helm.sh/hook" "pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- else }}
{{- /* A Job cannot change or run again, so each upgrade needs a new one. For Argo CD, the revision is always 1. */}}
{{- $inputs := list $.Release.Revision $.Chart.Version $.Chart.AppVersion $v }}
{{- $suffix = print $suffix "-" (toJson $inputs | sha256sum | trunc 8) }}
{{- end }}
{{- $secrets := dict }}
{{- $passwordFile := "" }}
{{- if $v.tls.enabled }}{{ $_ := set $secrets "tls" $v.tls.existingSecret }}{{ end }}
{{- if $v.auth.enabled }}
{{- $passwordFile = include "sigrun.passwordFile" (list $v.auth $user) }}
{{- if hasPrefix "/secrets/existing/" $passwordFile }}
{{- $_ := set $secrets "existing" (tpl $v.auth.usersExistingSecret $) }}
{{- else }}
{{- $_ := set $secrets "own" (print $name "-" $job) }}
{{- $passwordFile = "/secrets/own/password" }}
---
apiVersion: v1
kind: Secret
{{ include "sigrun.metadata" (list $ (print "-" $job)) }}
  {{- if $isHook }}
  annotations: {{ merge (dict "helm.sh/hook-weight" "-1") $annotations | toJson }}
  {{- end }}
stringData:
  password: {{ dig $user "password" "" $v.auth.aclUsers | quote }}
{{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "sigrun.metadata" (list $ $suffix) }}
    app.kubernetes.io/component: {{ $job }}
  annotations: {{ toJson $annotations }}
spec:
  # The tool retries what can pass by itself. A second run could add a shard that a later upgrade is draining.
  backoffLimit: 0
  podFailurePolicy:
    rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}]
  template:
    metadata:
      labels: {{ merge (dict "app.kubernetes.io/component" $job) $labels $v.commonLabels | toJson }}
    spec:
      restartPolicy: Never
      {{- /* The hook may run before the chart has created its account. */}}
      {{- if not (and $isHook $v.serviceAccount.create) }}
      serviceAccountName: {{ include "sigrun.serviceAccount" $ }}
      {{- end }}
      automountServiceAccountToken: false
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
            - quorum
            - shards
            {{- if $isHook }}
            - --remove-only
            - --surplus={{ $name }}-shard{{ add1 $shards }}-0.{{ $.Release.Namespace }}.svc
            {{- else }}
            - --add-only
            {{- end }}
            {{- if $v.auth.enabled }}
            - {{ print "--user=" $user | quote }}
            {{- end }}
            {{- if $v.tls.enabled }}
            - --tls
            - --cacert=/secrets/tls/{{ $v.tls.caPublicKey }}
            {{- if $v.tls.requireClientCertificate }}
            - --cert=/secrets/tls/{{ $v.tls.serverPublicKey }}
            - --key=/secrets/tls/{{ $v.tls.serverKey }}
            {{- end }}
            {{- end }}
            {{- range include "sigrun.groups" $ | fromJsonArray }}
            - {{ include "sigrun.members" (list $ .suffix) | replace " " "," }}
            {{- end }}
          {{- with $passwordFile }}
          env: [{name: SIGRUN_TARGET_PASSWORD_FILE, value: {{ quote . }}}]
          {{- end }}
          resources: {{ toJson $v.quorum.jobResources }}
          securityContext: {{ toJson $v.securityContext }}
          {{- with $secrets }}
          volumeMounts:
            {{- range $volume, $_ := . }}
            - {name: {{ $volume }}, mountPath: /secrets/{{ $volume }}, readOnly: true}
            {{- end }}
      volumes:
        {{- range $volume, $secret := . }}
        - {name: {{ $volume }}, secret: {secretName: {{ $secret }}, defaultMode: 0440}}
        {{- end }}
          {{- end }}
{{- end }}
{{- if hasKey $v.networkPolicy "ingress" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "sigrun.metadata" (list . "-shards") }}
spec:
  podSelector:
    matchLabels: {{- include "sigrun.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {{ toJson $labels }}}}]
      ports: [{port: 6379}]
{{- end }}
{{- end }}
