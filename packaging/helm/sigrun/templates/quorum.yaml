{{- $v := .Values }}
{{- if $v.quorum.enabled }}
{{- $name := include "sigrun.fullname" . }}
{{- if $v.replica.enabled }}
{{- fail "quorum.enabled cannot be combined with replica.enabled: the members are each other's replicas" }}
{{- else if not (has (int $v.quorum.members) (list 3 5 7)) }}
{{- fail "quorum.members must be 3, 5 or 7: an even number survives no more failures than the odd one below it" }}
{{- else if not $v.dataStorage.enabled }}
{{- fail "quorum.enabled needs dataStorage.enabled: a group whose majority comes back empty has lost its data" }}
{{- else if $v.dataStorage.persistentVolumeClaimName }}
{{- fail "quorum.enabled cannot be combined with dataStorage.persistentVolumeClaimName: each member needs its own volume" }}
{{- else if ne (toString $v.podDisruptionBudget.maxUnavailable) "1" }}
{{- fail "quorum.enabled needs podDisruptionBudget.maxUnavailable 1, so that a majority stays available" }}
{{- else if not (kindIs "invalid" $v.podDisruptionBudget.minAvailable) }}
{{- fail "quorum.enabled cannot be combined with podDisruptionBudget.minAvailable: only one member may be evicted at a time" }}
{{- else if not $v.readinessProbe.enabled }}
{{- fail "quorum.enabled needs readinessProbe.enabled, or a rolling update would not wait for each member" }}
{{- else if has (int $v.quorum.localPort) (list 6379 16379 (int $v.metrics.port)) }}
{{- fail "quorum.localPort must differ from 6379, 16379 and metrics.port" }}
{{- end }}
{{- /* The list is not in config.yaml, whose checksum restarts the pods. A running member does not need it. */}}
{{- range include "sigrun.groups" . | fromJsonArray }}
---
apiVersion: v1
kind: ConfigMap
{{ include "sigrun.metadata" (list $ (print .suffix "-members")) }}
data:
  members.conf: |
    quorum-members {{ include "sigrun.members" (list $ .suffix) }}
    {{- if eq (int $v.quorum.shards) 1 }}
    # Raising quorum.shards restarts no pod, so the group refuses more shards until CONFIG SET turns this off.
    cluster-cross-slot yes
    {{- end }}
{{- end }}
{{- if not $v.quorum.existingSecret }}
{{- /* Members with different secrets cannot talk, so an upgrade keeps the one that is there. */}}
{{- $kept := lookup "v1" "Secret" .Release.Namespace (print $name "-quorum") | dig "data" $v.quorum.secretKey "" | b64dec }}
---
apiVersion: v1
kind: Secret
{{ include "sigrun.metadata" (list . "-quorum") }}
stringData:
  {{ $v.quorum.secretKey }}: {{ $kept | default (randAlphaNum 48) | quote }}
{{- end }}
{{- end }}
