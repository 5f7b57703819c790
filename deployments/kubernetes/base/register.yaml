# Registers the work pool and the deployments of prefect.yaml. Jobs are immutable: delete it before you apply it again.
apiVersion: batch/v1
kind: Job
metadata: {name: register}
spec:
  backoffLimit: 10 # until Prefect answers
  ttlSecondsAfterFinished: 3600
  template:
    metadata: {labels: {app: register}}
    spec:
      restartPolicy: OnFailure
      securityContext: {runAsUser: 10001, runAsGroup: 10001}
      containers:
        - name: register
          image: quorumlab
          args: [python, -m, quorumlab.flows.services.register, --replace]
          envFrom: [{configMapRef: {name: worker}}]
          env:
            - name: PREFECT_API_AUTH_STRING
              valueFrom: {secretKeyRef: {name: prefect, key: AUTH_STRING}}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {cpu: "1", memory: 1Gi}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {sizeLimit: 1Gi}}]
