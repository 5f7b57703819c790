# Optional: Prefect's workers join the cluster of deployments/ray/kuberay.yaml. Not with the component `jobs`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: worker
    behavior: merge
    literals: [RAY_HEAD=ray-head-svc:6379]
