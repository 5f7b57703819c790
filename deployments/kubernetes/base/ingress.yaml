# For F5's NGINX ingress controller (4.0 or later); rate limits are in limits.yaml, hosts in the overlay.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: prefect
  annotations:
    nginx.org/client-max-body-size: 100m # parameters of an experiment with thousands of points
    nginx.org/websocket-services: prefect # logs and events
    nginx.org/proxy-read-timeout: 3600s
spec:
  ingressClassName: nginx
  tls: [{hosts: [prefect.invalid], secretName: prefect-tls}]
  rules:
    - host: prefect.invalid
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: prefect, port: {name: http}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: mlflow
  annotations:
    nginx.org/client-max-body-size: 500m # artifacts
    nginx.org/basic-auth-secret: mlflow-users # MLflow has no login
spec:
  ingressClassName: nginx
  tls: [{hosts: [mlflow.invalid], secretName: mlflow-tls}]
  rules:
    - host: mlflow.invalid
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: mlflow, port: {name: http}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: dashboard
  annotations:
    nginx.org/client-max-body-size: 1m # nothing is uploaded
    nginx.org/websocket-services: dashboard # page content
    nginx.org/proxy-read-timeout: 3600s
    nginx.org/basic-auth-secret: dashboard-users # the dashboard has no login
spec:
  ingressClassName: nginx
  tls: [{hosts: [dashboard.invalid], secretName: dashboard-tls}]
  rules:
    - host: dashboard.invalid
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: dashboard, port: {name: http}}}
