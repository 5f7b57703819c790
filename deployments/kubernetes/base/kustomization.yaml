# All services in one namespace; Ray is deployments/ray/kuberay.yaml. How-to: deployments/README.md
# These files contain no secrets. The guide shows how to create them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quorumlab
resources:
  - namespace.yaml
  - postgres.yaml
  - prefect.yaml
  - mlflow.yaml
  - worker.yaml
  - dashboard.yaml
  - register.yaml
  - ingress.yaml
  - network.yaml
labels:
  - pairs: {app.kubernetes.io/part-of: quorumlab}
    includeTemplates: true
images:
  - name: quorumlab
    newTag: 0.9.0
# The generated names include a content hash, so a change restarts the pods.
configMapGenerator:
  - name: prefect
    envs: [prefect.env]
  - name: mlflow
    envs: [mlflow.env]
  - name: worker
    envs: [worker.env]
  - name: dashboard
    envs: [dashboard.env]
  - name: databases
    files: [databases.sh]
# For all pods: no root, no capabilities, and only volumes are writable.
patches:
  - path: hardened.yaml
    target: {kind: (Deployment|StatefulSet|Job)}
  - path: rolling.yaml
    target: {kind: Deployment}
  - path: limits.yaml
    target: {kind: Ingress}
