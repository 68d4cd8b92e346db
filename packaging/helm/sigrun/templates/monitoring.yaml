{{- $m := .Values.metrics }}
{{- $name := include "sigrun.fullname" . }}
{{- $monitored := or $m.serviceMonitor.enabled $m.podMonitor.enabled }}
{{- if $m.enabled }}
{{- if and $m.serviceMonitor.enabled $m.podMonitor.enabled }}
{{- fail "metrics.serviceMonitor cannot be combined with metrics.podMonitor: each pod would count twice" }}
{{- else if and $m.serviceMonitor.enabled (not $m.service.enabled) }}
{{- fail "metrics.serviceMonitor needs metrics.service" }}
{{- else if and $m.prometheusRule.enabled (not (or $monitored $m.prometheusRule.selector)) }}
{{- fail "metrics.prometheusRule needs a podMonitor, a serviceMonitor or a selector, to find its servers" }}
{{- end }}

{{- if $m.service.enabled }}
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list . "-metrics") }}
    {{- with $m.service.extraLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations: {{ toJson $m.service.annotations }}
spec:
  selector: {{- include "sigrun.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: {{ $m.port }}}
{{- end }}

{{- if $monitored }}
{{- $byPod := $m.podMonitor.enabled }}
{{- $monitor := $byPod | ternary $m.podMonitor $m.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ $byPod | ternary "PodMonitor" "ServiceMonitor" }}
{{ include "sigrun.metadata" (list . "") }}
    {{- with merge dict $monitor.extraLabels $monitor.additionalLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations: {{ toJson $monitor.annotations }}
spec:
  selector:
    matchLabels: {{- include "sigrun.selector" . | nindent 6 }}
  {{- include "sigrun.given" (pick $monitor "podTargetLabels") | indent 2 }}
  {{ $byPod | ternary "podMetricsEndpoints" "endpoints" }}:
    - port: metrics
      {{- include "sigrun.given" (pick $monitor "interval" "scrapeTimeout" "honorLabels" "relabelings" "metricRelabelings") | indent 6 }}
{{- end }}

{{- with $m.prometheusRule }}
{{- if .enabled }}
{{- /* Prometheus's operator names a job after the PodMonitor, or after the service. */}}
{{- $job := $m.podMonitor.enabled | ternary (print $.Release.Namespace "/" $name) (print $name "-metrics") }}
{{- $selector := .selector | default (printf "namespace=%q,job=%q" $.Release.Namespace $job) }}
{{- $cronJob := printf "namespace=%q,cronjob=%q" $.Release.Namespace (print $name "-backup") }}
{{- $unknown := .disabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "sigrun.metadata" (list $ "") }}
    {{- with .extraLabels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations: {{ toJson .extraAnnotations }}
spec:
  groups:
    {{- range ($.Files.Get "monitoring/alerts.yaml" | fromYaml).groups }}
    {{- $rules := list }}
    {{- range .rules }}
    {{- if has .alert $unknown }}
    {{- $unknown = without $unknown .alert }}
    {{- else if ne .alert "SigrunBackupOld" }}{{/* which watches backups outside Kubernetes */}}
    {{- $expr := .expr | replace `job=~"sigrun.*"` $selector | replace `cronjob=~".*sigrun-backup"` $cronJob }}
    {{- $rules = append $rules (set . "expr" $expr) }}
    {{- end }}
    {{- end }}
    - name: {{ .name }}
      rules: {{- toYaml $rules | nindent 8 }}
    {{- end }}
    {{- with .rules }}
    - name: extra
      rules: {{- tpl (toYaml .) $ | nindent 8 }}
    {{- end }}
{{- with $unknown }}{{ fail (printf "metrics.prometheusRule.disabled has unknown alerts: %v" .) }}{{ end }}
{{- end }}
{{- end }}

{{- if $m.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "sigrun.metadata" (list . "-dashboard") }}
    {{- with $m.dashboard.labels }}{{ toYaml . | nindent 4 }}{{ end }}
  annotations: {{ toJson $m.dashboard.annotations }}
data:
  sigrun.json: | {{- .Files.Get "monitoring/dashboard.json" | nindent 4 }}
{{- end }}
{{- end }}
