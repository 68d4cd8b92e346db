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
    {{- if not $.Values.quorum.shards }}
    app.kubernetes.io/component: {{ $role }}
    {{- end }}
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
  publishNotReadyAddresses: true
  selector: {{- include "sigrun.selector" . | nindent 4 }}
  ports: {{- include "sigrun.podPorts" . | nindent 4 }}

{{- /*
Each pod that other servers connect to has a service of its own, whose IP address outlives the pod. A pod's name in the
headless service would not do: after the pod is replaced, DNS caches keep returning its old address, often for 30 seconds.
*/}}
{{- if or .Values.quorum.enabled .Values.replica.enabled }}
{{- range $group := include "sigrun.groups" . | fromJsonArray }}
{{- range until ($.Values.quorum.enabled | ternary $.Values.quorum.members 1 | int) }}
---
apiVersion: v1
kind: Service
{{ include "sigrun.metadata" (list $ (printf "%s-%d" $group.suffix .)) }}
spec:
  publishNotReadyAddresses: true # a pod may need these connections to become ready
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "sigrun.fullname" $ }}{{ $group.suffix }}-{{ . }}
  ports: {{- include "sigrun.podPorts" $ | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
