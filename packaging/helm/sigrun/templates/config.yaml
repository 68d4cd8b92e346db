{{- /* Without /readyz, only refusing stale reads keeps a new replica from answering that no key exists. */ -}}
{{- $hasReadiness := and .Values.readinessProbe.enabled (empty .Values.readinessProbe.customProbe) -}}
apiVersion: v1
kind: ConfigMap
{{ include "sigrun.metadata" (list . "") }}
data:
  sigrun.conf: |
    dir /data
    protected-mode no
    loglevel {{ .Values.valkeyLogLevel }}
    maxmemory {{ .Values.maxmemory | default (include "sigrun.maxmemory" .) }}
    {{- if .Values.tier.enabled }}
    tier-dir /tier
    tier-max-size {{ include "sigrun.tierMaxSize" . }}
    {{- end }}
    {{- if and .Values.backup.enabled .Values.backup.follow }}
    repl-timestamps yes
    {{- end }}
    metrics-port {{ .Values.metrics.port }}
    metrics-bind * -::*
    {{- if .Values.auth.enabled }}
    include /secrets/users/users.conf
    # A pattern, because the file is optional.
    include /secrets/existing/users.con[f]
    {{- end }}
    {{- if .Values.tls.enabled }}
    port 0
    tls-port 6379
    tls-cert-file /secrets/tls/{{ .Values.tls.serverPublicKey }}
    tls-key-file /secrets/tls/{{ .Values.tls.serverKey }}
    tls-ca-cert-file /secrets/tls/{{ .Values.tls.caPublicKey }}
    tls-auth-clients {{ .Values.tls.requireClientCertificate | ternary "yes" "no" }}
    tls-auto-reload-interval 60
    tls-replication yes
    {{- end }}
    {{- .Values.valkeyConfig | nindent 4 }}
  primary.conf: |
    appendonly {{ .Values.dataStorage.enabled | ternary "yes" "no" }}
    {{- if .Values.quorum.enabled }}
    # A member writes no AOF. But the founder takes its data from one that an earlier primary has left.
    include /members/members.conf
    quorum-local-port {{ .Values.quorum.localPort }}
    {{- if .Values.quorum.shards }}
    cluster-enabled yes
    quorum-sharded yes
    # As many as in a plain group, whose members could not otherwise restart one at a time.
    cluster-databases {{ regexFindAll `(?im)^\s*databases\s+"?\d+` .Values.valkeyConfig -1 | last | default "16" | regexFind `\d+` }}
    {{- end }}
    {{- end }}
    {{- if .Values.replica.enabled }}
    min-replicas-to-write {{ .Values.replica.minReplicasToWrite }}
    min-replicas-max-lag {{ .Values.replica.minReplicasMaxLag }}
    {{- end }}
    include /config/sigrun.conf
  {{- if and .Values.quorum.enabled .Values.quorum.priorities }}
  {{- /* One file for each pod of the largest group, so that resizing restarts no member. */}}
  {{- range $i := until 7 }}
  priority-{{ $i }}: {{ index (concat $.Values.quorum.priorities (list 0 0 0 0 0 0)) $i | quote }}
  {{- end }}
  {{- end }}
  replica.conf: |
    replicaof {{ include "sigrun.fullname" . }}-0 6379
    # Until its first sync it is not ready, so its service sends it no reads.
    replica-serve-stale-data {{ $hasReadiness | ternary "yes" "no" }}
    {{- if .Values.auth.enabled }}
    primaryuser {{ .Values.replica.replicationUser }}
    {{- end }}
    include /config/sigrun.conf
{{- if .Values.auth.enabled }}
{{- $auth := .Values.auth }}
{{- $all := "~* &* +@all" }}
{{- if not (or $auth.usersExistingSecret (hasKey $auth.aclUsers "default") (regexMatch `(?m)^\s*user default ` $auth.aclConfig)) }}
{{- fail "auth needs the user default, or the server would be open to all" }}
{{- end }}
---
apiVersion: v1
kind: Secret
{{ include "sigrun.metadata" (list . "-auth") }}
stringData:
  users.conf: |
    {{- range $name, $user := $auth.aclUsers }}
    {{- if not (and $auth.usersExistingSecret (eq $name "default")) }}
    {{- $password := required (printf "give the user %s a password, or define it in users.conf of usersExistingSecret" $name) $user.password }}
    user {{ $name }} on #{{ sha256sum $password }} {{ required (printf "the user %s needs permissions" $name) $user.permissions }}
    {{- else if ne ($user.permissions | default $all) $all }}
    {{- fail (printf "with usersExistingSecret, the permissions of the user default are %s" $all) }}
    {{- end }}
    {{- end }}
    {{- $auth.aclConfig | nindent 4 }}
  {{- if .Values.replica.enabled }}
  replication-password: {{ dig .Values.replica.replicationUser "password" "" $auth.aclUsers | quote }}
  {{- end }}
{{- end }}
