# Prefect's server: UI, API, scheduler. One replica, because events pass through its memory.
# During a rollout, a second one briefly shares the database.
apiVersion: apps/v1
kind: Deployment
metadata: {name: prefect}
spec:
  replicas: 1
  selector: {matchLabels: {app: prefect}}
  template:
    metadata: {labels: {app: prefect}}
    spec:
      securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001}
      terminationGracePeriodSeconds: 60
      containers:
        - name: prefect
          image: quorumlab
          args: [prefect, server, start]
          envFrom: [{configMapRef: {name: prefect}}]
          env:
            - name: PREFECT_SERVER_DATABASE_PASSWORD
              valueFrom: {secretKeyRef: {name: prefect, key: DATABASE_PASSWORD}}
            - name: PREFECT_SERVER_API_AUTH_STRING
              valueFrom: {secretKeyRef: {name: prefect, key: AUTH_STRING}}
          ports: [{name: http, containerPort: 4200}]
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {cpu: "2", memory: 1Gi}
          startupProbe:
            httpGet: {path: /api/health, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe: # also checks the database
            httpGet: {path: /api/ready, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /api/health, port: http}
            periodSeconds: 20
            timeoutSeconds: 5
          volumeMounts:
            - {name: prefect, mountPath: /prefect}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: prefect, persistentVolumeClaim: {claimName: prefect}}
        - {name: tmp, emptyDir: {sizeLimit: 1Gi}}
---
apiVersion: v1
kind: PersistentVolumeClaim # stores concurrency leases only
metadata: {name: prefect}
spec:
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: v1
kind: Service
metadata: {name: prefect}
spec:
  selector: {app: prefect}
  ports: [{name: http, port: 4200, targetPort: http}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget # a node is drained after `kubectl rollout restart deployment/prefect` has moved it
metadata: {name: prefect}
spec:
  minAvailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: {matchLabels: {app: prefect}}
