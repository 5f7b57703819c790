# Optional: run each flow run as a Kubernetes job. Needs prefect-kubernetes in the image.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rights.yaml]
configMapGenerator:
  - name: work-pool
    files: [work_pool.json]
  - name: worker
    behavior: merge
    literals: # watch this namespace only, and pass Prefect's password to jobs as a secret
      - PREFECT_INTEGRATIONS_KUBERNETES_OBSERVER_NAMESPACES=quorumlab
      - PREFECT_INTEGRATIONS_KUBERNETES_WORKER_API_AUTH_STRING_SECRET_NAME=prefect
      - PREFECT_INTEGRATIONS_KUBERNETES_WORKER_API_AUTH_STRING_SECRET_KEY=AUTH_STRING
patches:
  - target: {kind: Deployment, name: worker}
    patch: |
      - {op: add, path: /spec/template/spec/serviceAccountName, value: worker}
      - {op: replace, path: /spec/template/spec/automountServiceAccountToken, value: true}
      - {op: replace, path: /spec/template/spec/containers/0/args, value: [prefect, worker, start, --pool, quorumlab, --type, kubernetes, --with-healthcheck]}
  - target: {kind: Job, name: register}
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/args
        value: [python, -m, quorumlab.flows.services.register, --replace, --type, kubernetes, --template, /work-pool/work_pool.json]
      - {op: add, path: /spec/template/spec/volumes/-, value: {name: work-pool, configMap: {name: work-pool}}}
      - {op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: {name: work-pool, mountPath: /work-pool}}
  - target: {kind: HorizontalPodAutoscaler, name: worker} # a worker only creates jobs; the second is a spare
    patch: |
      - {op: replace, path: /spec/maxReplicas, value: 2}
  - target: {kind: PodDisruptionBudget, name: worker} # which cannot count the pods of jobs
    patch: |
      - {op: add, path: /spec/selector/matchExpressions, value: [{key: batch.kubernetes.io/job-name, operator: DoesNotExist}]}
