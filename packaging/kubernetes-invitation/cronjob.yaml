# A nightly job. The secret conch-jobs has its credential, from:
#   conch invite --client jobs --locks 'nightly-*' --rights take
# Kubernetes may start a scheduled job twice. With --schedule, the second one waits for the first, and
# does not run the command.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-report
spec:
  schedule: "0 3 * * *" # the same as --schedule below
  timeZone: Etc/UTC # the same as --zone below
  jobTemplate:
    spec:
      # A run that has failed or was evicted is not repeated. If the job is safe to repeat, set this to 2,
      # and add "--attempts", "3" to the command.
      backoffLimit: 0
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
              command: ["conch", "lock", "nightly-report", "--schedule", "0 3 * * *", "--zone", "Etc/UTC",
                        "--lease", "5m", "--wait", "1h", "--",
                        "sh", "-c", "echo inside, with token $CONCH_TOKEN"]
              env:
                - {name: CONCH_CREDENTIAL_FILE, value: /run/secrets/conch/credential}
              # Kubernetes updates this file when the secret changes. It updates no variable, and no mount with subPath.
              volumeMounts:
                - {name: credential, mountPath: /run/secrets/conch, readOnly: true}
              # Without a request, a job that computes on a busy node gets too little CPU time to renew its lock.
              resources:
                requests: {cpu: 100m, memory: 64Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: ["ALL"]
          volumes:
            - name: credential
              secret:
                secretName: conch-jobs
                defaultMode: 288 # 0440
