global: {imageRegistry: mirror.example.com, imagePullSecrets: [one, {name: two}]}
image: {registry: overridden.example.com}
workloadAnnotations: {reload: always}
service: {type: NodePort, nodePort: 30379, appProtocol: redis}
dataStorage: {enabled: true, keepPvc: false, subPath: cache, labels: {snapshots: daily}}
replica:
  enabled: true
  service: {type: LoadBalancer, port: 7000, loadBalancerSourceRanges: [10.0.0.0/8, 192.168.0.0/16]}
podDisruptionBudget: {enabled: true, minAvailable: 2, unhealthyPodEvictionPolicy: AlwaysAllow}
backup: {enabled: true, persistentVolumeClaimName: backups}
metrics: {enabled: true, dashboard: {enabled: true}}
