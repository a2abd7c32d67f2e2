# The base with TLS, from the secret kv-tls.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../base]
patches:
  - path: statefulset.yaml
