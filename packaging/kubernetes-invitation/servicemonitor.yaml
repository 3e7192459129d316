# Makes the Prometheus Operator scrape the peers, with the credential in the secret conch-prometheus:
#   conch invite --client prometheus --rights see --pem
# Add the labels that the serviceMonitorSelector of your Prometheus asks for.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: conch
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: conch
  endpoints:
    - port: admin
      scheme: https
      tlsConfig:
        serverName: conch
        ca:
          secret: {name: conch-prometheus, key: conch.pem}
        cert:
          secret: {name: conch-prometheus, key: conch.pem}
        keySecret: {name: conch-prometheus, key: conch.pem}
      relabelings:
        # The alerts tell clusters apart by the label job.
        - {sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_service_name], separator: /, targetLabel: job}
        # A pod keeps its name when it is replaced, but not its address.
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
