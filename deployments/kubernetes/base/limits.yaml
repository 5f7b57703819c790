# Patch for every ingress: TLS only, and a rate limit per client address.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: all
  annotations:
    nginx.org/redirect-to-https: "true"
    nginx.org/hsts: "true"
    nginx.org/limit-req-rate: 50r/s
    nginx.org/limit-req-key: ${binary_remote_addr}
    nginx.org/limit-req-zone-size: 10m
    nginx.org/limit-req-burst: "100"
    nginx.org/limit-req-no-delay: "true"
    nginx.org/limit-req-reject-code: "429"
