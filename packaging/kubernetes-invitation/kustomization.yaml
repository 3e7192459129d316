# The recommended way to run Conch on Kubernetes. docs/kubernetes.md says how to create its secret.
#   kubectl apply -k packaging/kubernetes-invitation
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - conch.yaml
