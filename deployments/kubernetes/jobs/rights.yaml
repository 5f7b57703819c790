# Let a worker create and delete jobs in its namespace, and read their logs.
apiVersion: v1
kind: ServiceAccount
metadata: {name: worker}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: worker}
rules:
  - {apiGroups: [batch], resources: [jobs], verbs: [get, list, watch, create, delete, patch]}
  - {apiGroups: [""], resources: [pods, pods/log, pods/status, events], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: worker}
subjects: [{kind: ServiceAccount, name: worker}]
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: worker}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy # the Kubernetes API; fill in its address in your cluster
metadata: {name: worker-makes-jobs}
spec:
  podSelector: # not the pods of jobs
    matchLabels: {app: worker}
    matchExpressions: [{key: batch.kubernetes.io/job-name, operator: DoesNotExist}]
  policyTypes: [Egress]
  egress:
    - ports: [{port: 443}, {port: 6443}]
