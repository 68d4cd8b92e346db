{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "sigrun.serviceAccount" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "sigrun.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
{{- if or .Values.podDisruptionBudget.enabled .Values.quorum.enabled }}
{{- range include "sigrun.groups" . | fromJsonArray }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "sigrun.metadata" (list $ .suffix) }}
spec:
  {{- with $.Values.podDisruptionBudget }}
  {{- if kindIs "invalid" .minAvailable }}
  maxUnavailable: {{ .maxUnavailable }}
  {{- else }}
  minAvailable: {{ .minAvailable }}
  {{- end }}
  {{- include "sigrun.given" (pick . "unhealthyPodEvictionPolicy") | indent 2 }}
  {{- end }}
  selector:
    matchLabels: {{- include "sigrun.peerSelector" (list $ .component) | nindent 6 }}
{{- end }}
{{- end }}
{{- with .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "sigrun.metadata" (list $ "") }}
spec:
  podSelector:
    matchLabels: {{- include "sigrun.selector" $ | nindent 6 }}
  policyTypes: [{{ keys . | sortAlpha | join ", " | title }}]
  {{- include "sigrun.networkRules" $ | nindent 2 }}
{{- end }}
