# Ray on Kubernetes, with KubeRay 1.6 or later in the cluster: 2 to 20 workers, scaled with the load.
#   kubectl apply --filename deployments/ray/kuberay.yaml
# The token is the Secret `ray`, see deployments/README.md. Use the same image as for Prefect's workers,
# and add the component kubernetes/ray to your overlay, so that they join.
apiVersion: ray.io/v1
kind: RayCluster
metadata: {name: ray, namespace: quorumlab}
spec:
  rayVersion: 2.61.0
  authOptions: {mode: token, secretName: ray}
  enableInTreeAutoscaling: true
  autoscalerOptions:
    idleTimeoutSeconds: 300
    resources:
      requests: {cpu: 100m, memory: 256Mi}
      limits: {cpu: 500m, memory: 512Mi}
    securityContext: &container
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    volumeMounts: [{name: tmp, mountPath: /tmp}]
  headGroupSpec:
    serviceType: ClusterIP
    rayStartParams: {num-cpus: "0", dashboard-host: 0.0.0.0} # the policies below restrict access
    template:
      metadata: {labels: {app: ray}}
      spec:
        enableServiceLinks: false
        securityContext: &pod
          runAsNonRoot: true
          runAsUser: 10001
          runAsGroup: 10001
          fsGroup: 10001
          seccompProfile: {type: RuntimeDefault}
        containers:
          - name: ray-head
            image: &image registry.example.org/quorumlab:0.9.0
            ports: [{name: gcs, containerPort: 6379}, {name: dashboard, containerPort: 8265}]
            resources:
              requests: {cpu: 500m, memory: 2Gi}
              limits: {cpu: "2", memory: 4Gi}
            securityContext: *container
            startupProbe: &slow
              httpGet: &raylet {path: /api/local_raylet_healthz, port: 52365}
              periodSeconds: 5
              timeoutSeconds: 5
              failureThreshold: 60
            readinessProbe: &ready {httpGet: *raylet, periodSeconds: 10, timeoutSeconds: 5}
            livenessProbe: &alive {httpGet: *raylet, periodSeconds: 20, timeoutSeconds: 5, failureThreshold: 6}
            volumeMounts: &mounts
              - {name: tmp, mountPath: /tmp}
              - {name: shm, mountPath: /dev/shm}
              - {name: quiet, mountPath: /tmp/ray_bootstrap_config.yaml, subPath: empty, readOnly: true}
        volumes: &volumes
          - {name: quiet, configMap: {name: ray-quiet}}
          - {name: tmp, emptyDir: {sizeLimit: 8Gi}}
          - {name: shm, emptyDir: {medium: Memory, sizeLimit: 1Gi}} # the object store
  workerGroupSpecs:
    - groupName: simulating
      replicas: 2
      minReplicas: 2
      maxReplicas: 20
      rayStartParams: {}
      template:
        metadata: {labels: {app: ray}}
        spec:
          enableServiceLinks: false
          automountServiceAccountToken: false
          terminationGracePeriodSeconds: 60
          securityContext: *pod
          containers:
            - name: ray-worker
              image: *image
              resources:
                requests: {cpu: "2", memory: 4Gi}
                limits: {cpu: "2", memory: 4Gi}
              securityContext: *container
              startupProbe: *slow
              readinessProbe: *ready
              livenessProbe: *alive
              volumeMounts: *mounts
          volumes: *volumes
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy # adds to the deny-all rule in kubernetes/base/network.yaml
metadata: {name: ray, namespace: quorumlab}
spec:
  podSelector: &nodes # Prefect's workers join as nodes without CPUs
    matchExpressions: [{key: app, operator: In, values: [ray, worker]}]
  policyTypes: [Ingress, Egress]
  ingress: # on all ports: Ray picks them at run time
    - from: [{podSelector: *nodes}]
  egress:
    - to: [{podSelector: *nodes}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ray-autoscaler, namespace: quorumlab}
spec:
  podSelector: {matchLabels: {app: ray, ray.io/node-type: head}}
  policyTypes: [Egress]
  egress: # the Kubernetes API; fill in its address in your cluster
    - ports: [{port: 443}, {port: 6443}]
---
apiVersion: v1
kind: ConfigMap # with this file in its home, Ray asks no cloud metadata address
metadata: {name: ray-quiet, namespace: quorumlab}
data: {empty: "{}"}
