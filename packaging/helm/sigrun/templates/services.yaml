{{- $roles := dict "primary" "" }}
{{- if and .Values.replica.enabled .Values.replica.service.enabled }}{{ $_ := set $roles "replica" "-read" }}{{ end }}
{{- range $role, $suffix := $roles }}
{{- $service := eq $role "primary" | ternary $.Values.service $.Values.replica.service }}
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list $ $suffix) }}
  annotations: {{ toJson $service.annotations }}
spec:
  type: {{ $service.type }}
  {{- include "sigrun.given" (pick $service "clusterIP" "loadBalancerClass" "loadBalancerSourceRanges") | indent 2 }}
  selector: {{- include "sigrun.selector" $ | nindent 4 }}
    app.kubernetes.io/component: {{ $role }}
  ports:
    - name: tcp
      port: {{ $service.port }}
      targetPort: tcp
      {{- include "sigrun.given" (pick $service "appProtocol") | indent 6 }}
      {{- if and $service.nodePort (ne $service.type "ClusterIP") }}
      nodePort: {{ $service.nodePort }}
      {{- end }}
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
