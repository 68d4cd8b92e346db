apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
clusterDNS: [198.18.0.1]
clusterDomain: cluster.local
resolvConf: ""
makeIPTablesUtilChains: false

# Nothing outside the node's network namespace can connect.
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}

# The kubelet does not own this machine. Each container still gets a cgroup with its limits.
cgroupDriver: cgroupfs
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: 0
evictionHard: {nodefs.available: 1%}
imageGCHighThresholdPercent: 100
