# The dashboard. A browser session lives in one pod, so there is only one.
# It has read-only access to the ledger and the workspace.
apiVersion: apps/v1
kind: Deployment
metadata: {name: dashboard}
spec:
  replicas: 1
  selector: {matchLabels: {app: dashboard}}
  template:
    metadata: {labels: {app: dashboard}}
    spec:
      securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001}
      terminationGracePeriodSeconds: 60
      containers:
        - name: dashboard
          image: quorumlab
          args: [streamlit, run, /app/deployments/dashboard/app.py]
          envFrom: [{configMapRef: {name: dashboard}}]
          env:
            - name: PGPASSWORD
              valueFrom: {secretKeyRef: {name: dashboard, key: DATABASE_PASSWORD}}
          ports: [{name: http, containerPort: 8501}]
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {cpu: "1", memory: 2Gi}
          startupProbe:
            httpGet: &health {path: /ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe: {httpGet: *health, periodSeconds: 10, timeoutSeconds: 5}
          livenessProbe: {httpGet: *health, periodSeconds: 20, timeoutSeconds: 5}
          volumeMounts:
            - {name: workspace, mountPath: /workspace, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: workspace, persistentVolumeClaim: {claimName: workspace}}
        - {name: tmp, emptyDir: {sizeLimit: 1Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: dashboard}
spec:
  selector: {app: dashboard}
  ports: [{name: http, port: 8501, targetPort: http}]
