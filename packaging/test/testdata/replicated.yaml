dataStorage: {enabled: true, className: fast}
replica: {enabled: true, replicationUser: copier, persistence: {size: 1Gi}}
auth:
  enabled: true
  aclUsers:
    default: {password: "open \"sesame\"", permissions: "~* &* +@all"}
    copier: {password: "another sesame", permissions: +psync +replconf +ping}
tls: {enabled: true, existingSecret: certificates}
valkeyConfig: |
  repl-diskless-sync-delay 0
metrics: {enabled: true}
podDisruptionBudget: {enabled: true}
networkPolicy: {ingress: [{from: [{podSelector: {}}]}]}
imagePullSecrets: [registry]
commonLabels: {team: storage}
podLabels: {tier: data}
podAnnotations: {note: text}
tolerations: [{operator: Exists}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /tmp}]
