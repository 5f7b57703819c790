apiVersion: apps/v1
kind: Deployment
metadata: {name: mlflow}
spec:
  replicas: 2
  selector: {matchLabels: {app: mlflow}}
  template:
    metadata: {labels: {app: mlflow}}
    spec:
      securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001}
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: mlflow}}
      containers:
        - name: mlflow
          image: quorumlab
          args: [mlflow, server]
          envFrom: [{configMapRef: {name: mlflow}}]
          env:
            - name: PGPASSWORD
              valueFrom: {secretKeyRef: {name: mlflow, key: DATABASE_PASSWORD}}
          ports: [{name: http, containerPort: 5000}]
          resources:
            requests: {cpu: 250m, memory: 768Mi}
            limits: {cpu: "1", memory: 2Gi}
          startupProbe:
            httpGet: &health {path: /health, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe: {httpGet: *health, periodSeconds: 10, timeoutSeconds: 5}
          livenessProbe: {httpGet: *health, periodSeconds: 20, timeoutSeconds: 5}
          volumeMounts:
            - {name: artifacts, mountPath: /artifacts}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: artifacts, persistentVolumeClaim: {claimName: artifacts}}
        - {name: tmp, emptyDir: {sizeLimit: 2Gi}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: artifacts}
spec:
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 20Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: mlflow}
spec:
  selector: {app: mlflow}
  ports: [{name: http, port: 5000, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: mlflow}
spec:
  minAvailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {matchLabels: {app: mlflow}}
