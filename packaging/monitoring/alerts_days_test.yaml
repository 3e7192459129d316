# Tests that last for days. They evaluate the rules less often than those in alerts_test.yaml.
rule_files: [alerts.yaml]
evaluation_interval: 1h
tests:
  - name: a cluster stays dead, and another one is retired together with its targets
    interval: 1h
    input_series:
      - {series: 'conch_ready{job="conch", instance="a"}', values: 1 stale}
      - {series: 'up{job="conch", instance="a"}', values: 1 0x100}
      - {series: 'conch_ready{job="staging", instance="s"}', values: 1 stale}
      - {series: 'up{job="staging", instance="s"}', values: 1 stale}
      - {series: 'up{job="postgres", instance="p"}', values: 0x100}
    promql_expr_test:
      - expr: count without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 100h
        exp_samples:
          - {labels: '{alertname="ConchClusterDown", job="conch"}', value: 1}
