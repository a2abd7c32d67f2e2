# Three persistent members. docs/operating/kubernetes.md has the procedures.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [service.yaml, statefulset.yaml, disruptionbudget.yaml]
images:
  - name: paxoskv
    newName: registry.example/paxoskv   # your build of deploy/Dockerfile
    newTag: v1
