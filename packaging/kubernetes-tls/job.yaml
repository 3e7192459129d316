# A job without a peer of its own. It asks the peers of the service, with the certificate in the
# secret nightly-report-tls:
#   kubectl apply -f packaging/kubernetes-tls/job.yaml && kubectl logs --follow job/nightly-report
apiVersion: batch/v1
kind: Job
metadata:
  name: nightly-report
spec:
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: job
          image: conch-job:local
          command: ["conch", "lock", "nightly-report", "--wait", "10m", "--", "sh", "-c", "echo inside, with token $CONCH_TOKEN"]
          env:
            - {name: CONCH_ADDR, value: "conch:7420"}
            - {name: CONCH_TLS_CERT, value: /etc/conch-tls/nightly-report.pem}
          # Without a request, a job that computes on a busy node gets too little CPU time to renew its lock.
          resources:
            requests: {cpu: 100m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - {name: tls, mountPath: /etc/conch-tls, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: nightly-report-tls
            defaultMode: 288 # 0440
