apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: 127.0.0.1
clusterDNS: [10.244.0.1]
clusterDomain: cluster.local
resolvConf: ""
authentication: {x509: {clientCAFile: /run/cluster/api.crt}}
volumePluginDir: /var/lib/kubelet/volume-plugins
# The rest keeps the kubelet from managing the machine. Each container still has its own limits.
oomScoreAdj: 0
maxOpenFiles: 8192
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi}
