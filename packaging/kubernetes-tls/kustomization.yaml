# OLDER MANIFEST: it is kept for clusters that already use it; see docs/without-init.md.
# For a new cluster, use ../kubernetes-invitation instead.
#
# The peers with certificates from the secret conch-tls. They also serve programs, at conch:7420.
#   kubectl apply -k packaging/kubernetes-tls
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
patches:
  - target: {kind: StatefulSet, name: conch}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--tls-cert=/etc/conch-tls/$(POD_NAME).pem"}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: "--serve=:7420"}
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: tls, mountPath: /etc/conch-tls, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: tls, secret: {secretName: conch-tls, defaultMode: 288}} # 0440
  - target: {kind: Service, name: conch}
    patch: |
      - {op: add, path: /spec/ports/-, value: {name: programs, port: 7420}}
  # Every pod of the namespace may connect to this port. It needs a certificate to get an answer.
  - target: {kind: NetworkPolicy, name: conch}
    patch: |
      - op: add
        path: /spec/ingress/-
        value: {from: [{podSelector: {}}], ports: [{port: 7420}]}
