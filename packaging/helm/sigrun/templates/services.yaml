{{- $roles := dict "primary" "" }}
{{- if .Values.replica.enabled }}{{ $_ := set $roles "replica" "-read" }}{{ end }}
{{- range $role, $suffix := $roles }}
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list $ $suffix) }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector: {{- include "sigrun.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $role }}
  ports:
    - {name: tcp, port: {{ $.Values.service.port }}, targetPort: tcp}
---
{{- end }}
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list . "-headless") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # replicas must find a primary that waits for them, and members each other
  selector: {{- include "sigrun.selector" . | nindent 4 }}
  ports:
    - {name: tcp, port: 6379}
    {{- if .Values.quorum.enabled }}
    - {name: quorum, port: 16379}
    {{- with .Values.quorum.localPort }}
    - {name: local, port: {{ . }}}
    {{- end }}
    {{- end }}
{{- if .Values.metrics.enabled }}
---
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list . "-metrics") }}
spec:
  selector: {{- include "sigrun.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: {{ .Values.metrics.port }}}
{{- if .Values.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "sigrun.metadata" (list . "") }}
    {{- with .Values.metrics.serviceMonitor.extraLabels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "sigrun.selector" . | nindent 6 }}
  endpoints:
    - {port: metrics, interval: {{ .Values.metrics.serviceMonitor.interval }}}
{{- end }}
{{- end }}
