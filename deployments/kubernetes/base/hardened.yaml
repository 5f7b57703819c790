# Patch for the pods of every workload. Each has one container.
- op: add
  path: /spec/template/spec/automountServiceAccountToken
  value: false
- op: add
  path: /spec/template/spec/enableServiceLinks
  value: false
- op: add
  path: /spec/template/spec/securityContext/runAsNonRoot
  value: true
- op: add # otherwise each new pod changes the permissions of every file in its volumes
  path: /spec/template/spec/securityContext/fsGroupChangePolicy
  value: OnRootMismatch
- op: add
  path: /spec/template/spec/securityContext/seccompProfile
  value: {type: RuntimeDefault}
- op: add
  path: /spec/template/spec/containers/0/securityContext
  value:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: {drop: [ALL]}
