# Copy this folder, and fill in your hosts and your registry.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: quorumlab
resources: [../../base]
# components: [../../jobs] # each flow run as a job, see the how-to
# components: [../../ray] # or: simulate on the cluster of deployments/ray/kuberay.yaml
images:
  - name: quorumlab
    newName: registry.example.org/quorumlab
    newTag: 0.9.0
configMapGenerator:
  - name: prefect
    behavior: merge
    literals:
      - PREFECT_UI_API_URL=https://prefect.example.org/api
      - PREFECT_SERVER_CORS_ALLOWED_ORIGINS=https://prefect.example.org
  - name: mlflow
    behavior: merge
    literals:
      - MLFLOW_SERVER_ALLOWED_HOSTS=mlflow:5000,mlflow.example.org
      - MLFLOW_SERVER_CORS_ALLOWED_ORIGINS=https://mlflow.example.org
  - name: worker
    behavior: merge
    literals:
      - PREFECT_UI_URL=https://prefect.example.org
      - MLFLOW_UI_URL=https://mlflow.example.org
  - name: dashboard
    behavior: merge
    literals:
      - STREAMLIT_BROWSER_SERVER_ADDRESS=dashboard.example.org
      - PREFECT_UI_URL=https://prefect.example.org
      - MLFLOW_UI_URL=https://mlflow.example.org
patches:
  - target: {kind: Ingress, name: prefect}
    patch: |
      - {op: replace, path: /spec/tls/0/hosts/0, value: prefect.example.org}
      - {op: replace, path: /spec/rules/0/host, value: prefect.example.org}
  - target: {kind: Ingress, name: mlflow}
    patch: |
      - {op: replace, path: /spec/tls/0/hosts/0, value: mlflow.example.org}
      - {op: replace, path: /spec/rules/0/host, value: mlflow.example.org}
  - target: {kind: Ingress, name: dashboard}
    patch: |
      - {op: replace, path: /spec/tls/0/hosts/0, value: dashboard.example.org}
      - {op: replace, path: /spec/rules/0/host, value: dashboard.example.org}
