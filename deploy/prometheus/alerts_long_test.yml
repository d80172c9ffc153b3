# promtool test rules alerts_long_test.yml
# Scenarios of hours, which are evaluated less often than those of alerts_test.yml to take less time.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: all nodes are down, for longer than the rules look back; another cluster of the job is well
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x4 0x200"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x4 stale"}
      - {series: 'up{job="t", instance="n2"}', values: "1x4 0x200"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x4 stale"}
      - {series: 'up{job="t", instance="m1"}', values: "1x204"}
      - {series: 'troupe_info{job="t", instance="m1", cluster="d"}', values: "1x204"}
    promql_expr_test:
      - expr: &firing count without (alertstate, job, cause) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown", severity="page", cluster="c"}', value: 1}
      - expr: *firing
        eval_time: 2h15m
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown", severity="page", cluster="c"}', value: 1}

  - name: a pod is missing
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x30"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x30"}
      - {series: 'up{job="t", instance="n2"}', values: "1x3 stale"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x3 stale"}
      - {series: 'troupe_members{job="t", instance="n1"}', values: "2x3 1x26"}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TroupeFewerNodes", severity="ticket", cluster="c"}', value: 1}

  - name: other causes that nodes tell
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x31"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x31"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="commits_slow"}', values: "1x31"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="overloaded"}', values: "1x31"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="memory_short"}', values: "1x31"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="kind_lacking"}', values: "1x31"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="kind_unserved", kind="venue"}', values: "1x31"}
      - {series: 'process_open_fds{job="t", instance="n1"}', values: "900x31"}
      - {series: 'process_max_fds{job="t", instance="n1"}', values: "1000x31"}
    promql_expr_test:
      - expr: *firing
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="TroupeCommitsSlow", severity="ticket", cluster="c"}', value: 1}
          - {labels: '{alertname="TroupeLoopLate", severity="ticket", cluster="c", instance="n1"}', value: 1}
          - {labels: '{alertname="TroupeMemoryShort", severity="page", cluster="c"}', value: 1}
          - {labels: '{alertname="TroupeKindsDiffer", severity="ticket", cluster="c"}', value: 1}
          - {labels: '{alertname="TroupeKindUnserved", severity="page", cluster="c", kind="venue"}', value: 1}
          - {labels: '{alertname="TroupeFewDescriptors", severity="ticket", cluster="c", instance="n1"}', value: 1}

  - name: symptoms without a cause
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x15"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x15"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="OK"}', values: "0+960x15"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="INTERNAL"}', values: "0+40x15"}
      - {series: 'troupe_crashes_total{job="t", instance="n1", kind="venue"}', values: "0+40x15"}
      - {series: 'troupe_blamed_total{job="t", instance="n1"}', values: "0x9 1x5"}
      - {series: 'troupe_call_duration_seconds_bucket{job="t", instance="n1", kind="venue", le="1.0"}', values: "0+10x15"}
      - {series: 'troupe_call_duration_seconds_bucket{job="t", instance="n1", kind="venue", le="2.0"}', values: "0+20x15"}
      - {series: 'troupe_call_duration_seconds_bucket{job="t", instance="n1", kind="venue", le="+Inf"}', values: "0+20x15"}
    promql_expr_test:
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="TroupeErrors", severity="page", cluster="c", kind="venue"}', value: 1}
          - {labels: '{alertname="TroupeCrashes", severity="ticket", cluster="c", kind="venue"}', value: 1}
          - {labels: '{alertname="TroupeEntityEndsNodes", severity="page", cluster="c"}', value: 1}
          - {labels: '{alertname="TroupeSlow", severity="ticket", cluster="c", kind="venue"}', value: 1}

  - name: a plug-in leaks on one node, while the other fills with entities
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x70"}
      - {series: 'up{job="t", instance="n2"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x70"}
      - {series: 'process_resident_memory_bytes{job="t", instance="n1"}', values: "100000000+1000000x70"}
      - {series: 'process_resident_memory_bytes{job="t", instance="n2"}', values: "100000000+1000000x70"}
      - {series: 'troupe_entities_memory_bytes{job="t", instance="n1"}', values: "5000000x70"}
      - {series: 'troupe_entities_memory_bytes{job="t", instance="n2"}', values: "0+700000x70"}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="TroupeMemoryGrows", severity="ticket", cluster="c", instance="n1"}', value: 1}

  - name: a certificate has 22 days left, then 20, then half a day
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x20"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x20"}
      - {series: 'troupe_certificate_end_timestamp_seconds{job="t", instance="n1"}', values: "1900800x6 1728000x6 44100x6"}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m, exp_samples: []}
      - expr: *firing
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="TroupeCertificateExpiresSoon", severity="ticket", cluster="c"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TroupeCertificateExpires", severity="page", cluster="c"}', value: 1}
    alert_rule_test:
      - eval_time: 15m
        alertname: TroupeCertificateExpires
        exp_alerts:
          - exp_labels: {job: t, cluster: c, severity: page}
            exp_annotations:
              summary: "A certificate of c expires in 12h 0m 0s"
              action: "Replace the certificate before restarting any node. After expiry, open connections work but new ones fail."
              runbook_url: "docs/reference/alerts.md#troupecertificateexpires"
