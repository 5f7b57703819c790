# A new pod is ready before an old one stops. The old one serves until it gets no more traffic.
- op: add
  path: /spec/strategy
  value: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
- op: add
  path: /spec/template/spec/containers/0/lifecycle
  value: {preStop: {sleep: {seconds: 10}}}
