# Each test lists every alert that fires, so none may fire beside those that it names.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy job takes 8 s each minute, and the other machines wait for it
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="b", voter="true"}', values: 1x30}
      - {series: 'conch_voter_state{job="conch", instance="b", peer="b", state="up"}', values: 1x30}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="laptop", voter="false"}', values: 0x30}
      - {series: 'conch_lock_wait_seconds_bucket{job="conch", instance="a", lock="report", le="5"}', values: 0x30}
      - {series: 'conch_lock_wait_seconds_bucket{job="conch", instance="a", lock="report", le="10"}', values: 0+1x30}
      - {series: 'conch_lock_wait_seconds_bucket{job="conch", instance="a", lock="report", le="+Inf"}', values: 0+1x30}
      - {series: 'conch_lock_hold_seconds_sum{job="conch", instance="a", lock="report"}', values: 0+8x30}
      - {series: 'conch_lock_losses_total{job="conch", instance="a", lock="report"}', values: 0x30}
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="report"}', values: 0x30}
      - {series: 'conch_job_failing{job="conch", instance="a", lock="report"}', values: 0x30}
      - {series: 'conch_store_used_bytes{job="conch", instance="a"}', values: 5000x30}
      - {series: 'conch_store_limit_bytes{job="conch", instance="a"}', values: 67108864x30}
      - {series: 'conch_store_trouble{job="conch", instance="a", kind="blank"}', values: 1 0x29}
      - {series: 'conch_certificate_end_timestamp_seconds{job="conch", instance="a", peer="a"}', values: 31536000x30}
    promql_expr_test:
      - expr: &firing count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []

  - name: the voters are restarted one after the other
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1 stale 0 1x10}
      - {series: 'conch_ready{job="conch", instance="b"}', values: 1 1 1 stale 0 1x8}
      - {series: 'conch_peer_up{job="conch", instance="b", peer="a", voter="true"}', values: 1 0 1 stale 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 10m
        exp_samples: []

  - name: all peers die, and those of another cluster do not
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x5 stale}
      - {series: 'conch_ready{job="conch", instance="b"}', values: 1x5 stale}
      - {series: 'conch_ready{job="staging", instance="s"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 7m
        exp_samples: []
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ConchClusterDown", job="conch"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ConchClusterDown", job="conch"}', value: 1}

  - name: no peer has answered for a day
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="ConchClusterDown"}', value: 1}

  - name: two of three voters die
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1 0x10}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="b", voter="true"}', values: 1 0x10}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="c", voter="true"}', values: 1 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ConchNoMajority", job="conch"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="ConchNoMajority", job="conch"}', value: 1}
          - {labels: '{alertname="ConchVoterAbsent", job="conch", peer="b"}', value: 1}
          - {labels: '{alertname="ConchVoterAbsent", job="conch", peer="c"}', value: 1}

  - name: c is cut off, and takes the others for absent
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_ready{job="conch", instance="c"}', values: 0x10}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="b", voter="true"}', values: 1x10}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="c", voter="true"}', values: 0x10}
      - {series: 'conch_peer_up{job="conch", instance="c", peer="b", voter="true"}', values: 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="ConchPeerNotReady", job="conch", instance="c"}', value: 1}
          - {labels: '{alertname="ConchVoterAbsent", job="conch", peer="c"}', value: 1}

  - name: b comes back with an empty disk, and a cluster of two voters is as healthy as it can be
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x10}
      - {series: 'conch_ready{job="conch", instance="b"}', values: 1 0x10}
      - {series: 'conch_failure_tolerance{job="conch", instance="a"}', values: 1 0x10}
      - {series: 'conch_voter_state{job="conch", instance="a", peer="a", state="up"}', values: 1x10}
      - {series: 'conch_voter_state{job="conch", instance="a", peer="b", state="up"}', values: 1 0x10}
      - {series: 'conch_voter_state{job="conch", instance="a", peer="b", state="wiped"}', values: 0 1x10}
      - {series: 'conch_voter_state{job="conch", instance="a", peer="c", state="up"}', values: 1x10}
      - {series: 'conch_ready{job="pair", instance="x"}', values: 1x10}
      - {series: 'conch_failure_tolerance{job="pair", instance="x"}', values: 0x10}
      - {series: 'conch_voter_state{job="pair", instance="x", peer="x", state="up"}', values: 1x10}
      - {series: 'conch_voter_state{job="pair", instance="x", peer="y", state="up"}', values: 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ConchVoterWiped", job="conch", peer="b"}', value: 1}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="ConchVoterWiped", job="conch", peer="b"}', value: 1}
          - {labels: '{alertname="ConchPeerNotReady", job="conch", instance="b"}', value: 1}
          - {labels: '{alertname="ConchNoFailureTolerance", job="conch"}', value: 1}

  - name: b runs but cannot be scraped, and later it stops
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="b", voter="true"}', values: 1x20 0x10}
      - {series: 'conch_voter_state{job="conch", instance="a", peer="b", state="up"}', values: 1x20 0x10}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="c", voter="true"}', values: 1x30}
      - {series: 'conch_voter_state{job="conch", instance="c", peer="c", state="up"}', values: 1x30}
      - {series: 'conch_peer_up{job="conch", instance="a", peer="dead-spare", voter="false"}', values: 0x30}
      - {series: 'up{job="conch", instance="b"}', values: 0x30}
      - {series: 'up{job="conch", instance="dead-spare"}', values: 0x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchPeerNotScraped", job="conch", peer="b"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ConchVoterAbsent", job="conch", peer="b"}', value: 1}

  - name: only one of two peers sees what is wrong with the cluster
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x20}
      - {series: 'conch_cluster_trouble{job="conch", instance="a", kind="too_few_voters"}', values: 1x20}
      - {series: 'conch_cluster_trouble{job="conch", instance="a", kind="broken_link"}', values: 1x20}
      - {series: 'conch_cluster_trouble{job="conch", instance="b", kind="broken_link"}', values: 0x20}
      - {series: 'conch_cluster_trouble{job="conch", instance="a", kind="clocks"}', values: 1x20}
      - {series: 'conch_cluster_trouble{job="conch", instance="a", kind="site"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchTooFewVoters", job="conch"}', value: 1}
          - {labels: '{alertname="ConchBrokenLink", job="conch"}', value: 1}
          - {labels: '{alertname="ConchClocksDiffer", job="conch"}', value: 1}
          - {labels: '{alertname="ConchVotesInOneSite", job="conch"}', value: 1}

  - name: one job is overdue, one keeps failing, and one fails and is repeated
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="report"}', values: 0 1x30}
      - {series: 'conch_job_overdue{job="conch", instance="b", lock="report"}', values: 0 1x30}
      - {series: 'conch_job_failing{job="conch", instance="a", lock="backup"}', values: 1x30}
      - {series: 'conch_job_failing{job="conch", instance="a", lock="mail"}', values: 1x9 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="ConchJobOverdue", job="conch", lock="report"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchJobOverdue", job="conch", lock="report"}', value: 1}
          - {labels: '{alertname="ConchJobFailing", job="conch", lock="backup"}', value: 1}

  - name: the alert of a failed job says what happened and what to do
    interval: 1m
    input_series:
      - {series: 'conch_job_failing{job="conch", instance="a", lock="export"}', values: 1x30}
      - {series: 'conch_job_failing{job="conch", instance="a", lock="invoices"}', values: 1x30}
      - {series: 'conch_job_consecutive_failures{job="conch", instance="a", lock="export"}', values: 3x30}
      - {series: 'conch_job_last_failure_timestamp_seconds{job="conch", instance="a", lock="export", host="web2", exit_code="2"}', values: 10800x30}
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="report"}', values: 1x30}
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="other"}', values: 2x30}
    alert_rule_test:
      - alertname: ConchJobFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: conch, lock: export}
            exp_annotations:
              summary: A run of job export has failed.
              description: "export failed 3 times, last on web2, in a run that began at 1970-01-01 03:00:00 +0000 UTC (exit code 2). To see its runs: conch jobs export --runs. To pause it: conch jobs pause export. To see how to run it again: conch jobs export"
          - exp_labels: {severity: warning, job: conch, lock: invoices}
            exp_annotations:
              summary: A run of job invoices has failed.
              description: "A key has no attempts left; conch jobs names it. To see its runs: conch jobs invoices --runs. To pause it: conch jobs pause invoices. To see how to run it again: conch jobs invoices"
      - alertname: ConchJobOverdue
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: conch, lock: report}
            exp_annotations:
              summary: Job report is overdue.
              description: "conch jobs shows its last success and failure. Check that its scheduler starts it, and that nobody else holds its lock. To see its runs: conch jobs report --runs. To pause it: conch jobs pause report. To see how to run it again: conch jobs report"
          - exp_labels: {severity: critical, job: conch, lock: other}
            exp_annotations:
              summary: Job other is overdue.
              description: conch jobs shows its last success and failure. Check that its scheduler starts it, and that nobody else holds its lock. The name "other" stands for all jobs without a label.

  - name: the commands in the alerts can be pasted into a shell, whatever the job's name is
    interval: 1m
    input_series:
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="daily report"}', values: 1x5}
      - {series: 'conch_job_state{job="conch", instance="a", lock="today''s $(job)", state="hung"}', values: 1x5}
      - {series: 'conch_job_pause_overlong{job="conch", instance="a", lock="a;b"}', values: 1x5}
    alert_rule_test:
      - alertname: ConchJobOverdue
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: conch, lock: daily report}
            exp_annotations:
              summary: Job daily report is overdue.
              description: "conch jobs shows its last success and failure. Check that its scheduler starts it, and that nobody else holds its lock. To see its runs: conch jobs 'daily report' --runs. To pause it: conch jobs pause 'daily report'. To see how to run it again: conch jobs 'daily report'"
      - alertname: ConchJobHung
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: conch, lock: "today's $(job)"}
            exp_annotations:
              summary: A run of job today's $(job) has lasted too long.
              description: "conch jobs shows where it runs. If a program takes the lock itself, end its process there. To limit the runs of a command, use --max-time. To get the command that ends this run: conch jobs 'today'\\''s $(job)'"
      - alertname: ConchJobPausedLong
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: conch, lock: a;b}
            exp_annotations:
              summary: Job a;b has been paused for more than seven days.
              description: "To resume it: conch jobs resume 'a;b'"

  - name: one job hangs, and two are paused, of which voter b knows nothing
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_job_state{job="conch", instance="a", lock="sync", state="hung"}', values: 1x30}
      - {series: 'conch_job_overdue{job="conch", instance="a", lock="sync"}', values: 1x30}
      - {series: 'conch_job_state{job="conch", instance="a", lock="export", state="paused"}', values: 1x30}
      - {series: 'conch_job_overdue{job="conch", instance="b", lock="export"}', values: 1x30}
      - {series: 'conch_job_failing{job="conch", instance="b", lock="export"}', values: 1x30}
      - {series: 'conch_job_state{job="conch", instance="a", lock="mail", state="paused"}', values: 1x30}
      - {series: 'conch_job_last_missed_timestamp_seconds{job="conch", instance="b", lock="mail"}', values: 0x4 240x25}
      - {series: 'conch_job_pause_overlong{job="conch", instance="a", lock="mail"}', values: 1x20 0x9}
      - {series: 'conch_job_paused_timestamp_seconds{job="conch", instance="a", lock="mail", by="root@web1"}', values: 60x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ConchJobHung", job="conch", lock="sync"}', value: 1}
          - {labels: '{alertname="ConchJobPausedLong", job="conch", lock="mail"}', value: 1}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="ConchJobHung", job="conch", lock="sync"}', value: 1}
    alert_rule_test:
      - alertname: ConchJobPausedLong
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: conch, lock: mail}
            exp_annotations:
              summary: Job mail has been paused for more than seven days.
              description: "It was paused by root@web1 at 1970-01-01 00:01:00 +0000 UTC. To resume it: conch jobs resume mail"

  - name: one job misses a run and goes on, and one has missed a run long ago
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x90}
      - {series: 'conch_job_last_missed_timestamp_seconds{job="conch", instance="a", lock="sync"}', values: 0x4 240x85}
      - {series: 'conch_job_last_missed_timestamp_seconds{job="conch", instance="a", lock="shop/crontab-check"}', values: 0x4 240x85}
      - {series: 'conch_job_last_missed_timestamp_seconds{job="conch", instance="a", lock="report"}', values: 1x90}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="ConchJobMissed", job="conch", lock="sync"}', value: 1}
      - expr: *firing
        eval_time: 70m
        exp_samples: []

  - name: locks work, but no voter can list the jobs
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x15}
      - {series: 'conch_jobs_known{job="conch", instance="a"}', values: 0x15}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchJobsUnknown", job="conch"}', value: 1}

  - name: the store fills up
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_store_used_bytes{job="conch", instance="a"}', values: 70+1x30}
      - {series: 'conch_store_limit_bytes{job="conch", instance="a"}', values: 100x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples: []
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchStoreNearlyFull", job="conch"}', value: 1}

  - name: each voter has other trouble with its store
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_store_trouble{job="conch", instance="a", kind="disk_low"}', values: 1x10}
      - {series: 'conch_store_trouble{job="conch", instance="b", kind="failing"}', values: 1x10}
      - {series: 'conch_store_trouble{job="conch", instance="c", kind="blank"}', values: 1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="ConchDiskNearlyFull", job="conch", instance="a", kind="disk_low"}', value: 1}
          - {labels: '{alertname="ConchDiskFailing", job="conch", instance="b", kind="failing"}', value: 1}
          - {labels: '{alertname="ConchStoreBlank", job="conch", instance="c", kind="blank"}', value: 1}

  - name: a deleted state file is urgent, and a renamed directory leaves time for a restart
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_store_trouble{job="conch", instance="a", kind="deleted"}', values: 1x10 0x20}
      - {series: 'conch_store_trouble{job="conch", instance="b", kind="moved"}', values: 1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="ConchStateDeleted", job="conch", instance="a", kind="deleted"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="ConchStateMoved", job="conch", instance="b", kind="moved"}', value: 1}

  - name: two certificates end in a week, and a has replaced its own
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_certificate_end_timestamp_seconds{job="conch", instance="a", peer="a"}', values: 31536000x10}
      - {series: 'conch_certificate_end_timestamp_seconds{job="conch", instance="b", peer="a"}', values: 604800x10}
      - {series: 'conch_certificate_end_timestamp_seconds{job="conch", instance="b", peer="b"}', values: 604800x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ConchCertificateEnding", job="conch", peer="b"}', value: 1}

  - name: a hold is lost
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_lock_losses_total{job="conch", instance="a", lock="ledger"}', values: 0x5 1x24}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="ConchHoldLost", job="conch", lock="ledger"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: a hold is lost before the first scrape after its lock was first used
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1x30}
      - {series: 'conch_lock_losses_total{job="conch", instance="a", lock="ledger"}', values: _x5 1x25}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="ConchHoldLost", job="conch", lock="ledger"}', value: 1}
      - expr: *firing
        eval_time: 20m
        exp_samples: []

  - name: an old loss is no news, but one right after a restart is, although the count is the same
    interval: 1m
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: _x20 1x30}
      - {series: 'process_start_time_seconds{job="conch", instance="a"}', values: _x20 0x9 1790x20}
      - {series: 'conch_lock_losses_total{job="conch", instance="a", lock="ledger"}', values: _x20 1x30}
    promql_expr_test:
      - expr: count(ALERTS{alertname="ConchHoldLost"})
        eval_time: 21m
        exp_samples: []
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="ConchHoldLost", job="conch", lock="ledger"}', value: 1}
      - expr: *firing
        eval_time: 45m
        exp_samples: []
