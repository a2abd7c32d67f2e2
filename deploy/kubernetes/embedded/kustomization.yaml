# The base with TLS, and with a program that embeds the store.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../tls]
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: kv}
      spec:
        template:
          spec:
            containers:
              - name: node
                image: registry.example/program:v1   # your program
                args: null
