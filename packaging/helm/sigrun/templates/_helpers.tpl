{{- define "sigrun.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* A StatefulSet's name may have 52 characters, and "-replica" or "-shard64" takes 8. */}}
{{- define "sigrun.fullname" -}}
{{- $name := include "sigrun.name" . }}
{{- $joined := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $joined | trunc 44 | trimSuffix "-" }}
{{- end }}

{{- define "sigrun.selector" -}}
app.kubernetes.io/name: {{ include "sigrun.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "sigrun.labels" -}}
{{ include "sigrun.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The metadata of an object. It takes a list: the root context and a suffix for the name. */}}
{{- define "sigrun.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ include "sigrun.fullname" $root }}{{ last . }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels: {{- include "sigrun.labels" $root | nindent 4 }}
{{- end }}

{{/* The fields of a map that are not empty, as YAML. Each begins a new line. */}}
{{- define "sigrun.given" -}}
{{- range $field, $value := . }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "sigrun.image" -}}
{{- $image := .Values.image }}
{{- $registry := .Values.global.imageRegistry | default $image.registry }}
{{- list $registry $image.repository | compact | join "/" }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* A pod's imagePullSecrets as JSON. Parent charts give them as names or as objects. */}}
{{- define "sigrun.pullSecrets" -}}
{{- $secrets := list }}
{{- range concat (.Values.global.imagePullSecrets | default list) (.Values.imagePullSecrets | default list) }}
{{- $secrets = append $secrets (kindIs "string" . | ternary (dict "name" .) .) }}
{{- end }}
{{- uniq $secrets | toJson }}
{{- end }}

{{- define "sigrun.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (.Values.serviceAccount.create | ternary (include "sigrun.fullname" .) "default") }}
{{- end }}

{{/* The file with a user's password. It takes a list: the auth values and the user's name. */}}
{{- define "sigrun.passwordFile" -}}
{{- $auth := first . }}
{{- $user := get $auth.aclUsers (last .) | default dict }}
{{- if and $auth.usersExistingSecret (or (eq (last .) "default") (not $user.password)) -}}
/secrets/existing/{{ $user.passwordKey | default (last .) }}
{{- else if $user.password -}}
/secrets/users/replication-password
{{- else }}
{{- fail (printf "auth.aclUsers has no password for the user %s" (last .)) }}
{{- end }}
{{- end }}

{{/*
What follows a pod's name in its address as a quorum member. Members store their addresses on their volumes, so a group
that was founded with names in the headless service has to keep those.
*/}}
{{- define "sigrun.memberDomain" -}}
{{- $name := include "sigrun.fullname" . }}
{{- $members := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-members") | dig "data" "members.conf" "" }}
{{- $isHeadless := or .Values.quorum.headlessAddresses (contains (printf ".%s-headless." $name) $members) }}
{{- if $isHeadless }}{{ $name }}-headless.{{ end }}{{ .Release.Namespace }}.svc
{{- end }}

{{/*
The quorum groups as a JSON list, each with the suffix of its names and the component label of its pods. The first is the
coordinator, or the only group. It keeps the primary's label, because the selector of a StatefulSet cannot change.
*/}}
{{- define "sigrun.groups" -}}
{{- $groups := list (dict "suffix" "" "component" "primary") }}
{{- range untilStep 2 (add1 .Values.quorum.shards | int) 1 }}
{{- $groups = append $groups (dict "suffix" (print "-shard" .) "component" (print "shard" .)) }}
{{- end }}
{{- toJson $groups }}
{{- end }}

{{/* The addresses of a group's members, separated by spaces. It takes a list: the root context and the group's suffix. */}}
{{- define "sigrun.members" -}}
{{- $root := first . }}
{{- $group := print (include "sigrun.fullname" $root) (last .) }}
{{- $domain := include "sigrun.memberDomain" $root }}
{{- range until (int $root.Values.quorum.members) }}{{ if . }} {{ end }}{{ $group }}-{{ . }}.{{ $domain }}:6379{{ end }}
{{- end }}

{{/* The labels of the pods that hold the same data. It takes a list: the root context and the component label. */}}
{{- define "sigrun.peerSelector" -}}
{{ include "sigrun.selector" (first .) }}
{{- if (first .).Values.quorum.shards }}
app.kubernetes.io/component: {{ last . }}
{{- end }}
{{- end }}

{{/* A quantity of Kubernetes in MiB. */}}
{{- define "sigrun.mebibytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 }}
{{- div (mulf (trimSuffix $unit .) (get $units $unit)) $units.Mi }}
{{- end }}

{{/* The memory limit of a server's container in MiB, or 0 if there is none. */}}
{{- define "sigrun.memoryLimit" -}}
{{- include "sigrun.mebibytes" ((.Values.resources).limits | default dict | dig "memory" 0 | toString) }}
{{- end }}

{{/*
The value of tier-max-size. A percentage would not do, because the free space of an emptyDir is that of the node.
A tenth of the volume is left to the file system. A shutdown also writes what is in memory there, for the next start.
*/}}
{{- define "sigrun.tierMaxSize" -}}
{{- $mebibytes := sub (div (mul 9 (include "sigrun.mebibytes" .Values.tier.size)) 10) (include "sigrun.memoryLimit" .) }}
{{- if lt $mebibytes 64 }}
{{- fail "tier.size is too small: it should be several times resources.limits.memory" }}
{{- end }}
{{- $mebibytes }}mb
{{- end }}

{{/*
The default of maxmemory, as values.yaml describes it and docs/operating/memory.md advises. It suits every set-up, because
the buffers of clients, replicas, groups and tiers all share the memory that the data leaves.
*/}}
{{- define "sigrun.maxmemory" -}}
{{- with include "sigrun.memoryLimit" . | int }}{{ max (sub (div (mul 7 .) 8) 48) (div . 4) 1 }}mb{{ else }}50%{{ end }}
{{- end }}

{{/* The ports of a service that addresses individual pods, as YAML. */}}
{{- define "sigrun.podPorts" -}}
- {name: tcp, port: 6379}
{{- if .Values.quorum.enabled }}
- {name: quorum, port: 16379}
{{- with .Values.quorum.localPort }}
- {name: local, port: {{ . }}}
{{- end }}
{{- end }}
{{- end }}

{{/*
The pods' affinity as JSON. Peers avoid each other, unless the values have their own podAntiAffinity. It takes the same
list as sigrun.peerSelector.
*/}}
{{- define "sigrun.affinity" -}}
{{- $v := (first .).Values }}
{{- $affinity := deepCopy $v.affinity }}
{{- if not (hasKey $affinity "podAntiAffinity") }}
{{- $members := dict "matchLabels" (include "sigrun.peerSelector" . | fromYaml) }}
{{- $node := dict "labelSelector" $members "topologyKey" "kubernetes.io/hostname" }}
{{- $zone := dict "labelSelector" $members "topologyKey" "topology.kubernetes.io/zone" }}
{{- $preferred := list (dict "weight" 50 "podAffinityTerm" $zone) }}
{{- $apart := dict }}
{{- if and $v.quorum.enabled (eq $v.quorum.spread "required") }}
{{- $_ := set $apart "requiredDuringSchedulingIgnoredDuringExecution" (list $node) }}
{{- else }}
{{- $preferred = append $preferred (dict "weight" 100 "podAffinityTerm" $node) }}
{{- end }}
{{- $_ := set $apart "preferredDuringSchedulingIgnoredDuringExecution" $preferred }}
{{- $_ := set $affinity "podAntiAffinity" $apart }}
{{- end }}
{{- toJson $affinity }}
{{- end }}

{{/* The lists of the NetworkPolicy as YAML. Each also lets the members of all groups reach each other. */}}
{{- define "sigrun.networkRules" -}}
{{- $rules := deepCopy .Values.networkPolicy }}
{{- $members := list (dict "podSelector" (dict "matchLabels" (include "sigrun.selector" . | fromYaml))) }}
{{- range $direction, $peers := dict "ingress" "from" "egress" "to" }}
{{- if and $.Values.quorum.enabled (hasKey $rules $direction) }}
{{- $_ := set $rules $direction (append (get $rules $direction) (dict $peers $members "ports" (list (dict "port" 16379)))) }}
{{- end }}
{{- end }}
{{- toYaml $rules }}
{{- end }}
