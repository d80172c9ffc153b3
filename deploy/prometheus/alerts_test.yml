# promtool test rules alerts_test.yml
# Most tests name all alerts that fire at a time, so that a second alert for one cause fails them.
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster, a target of somebody else, and two failures on a quiet night
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x60"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x60"}
      - {series: 'up{job="other", instance="x"}', values: "0x60"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="store_away"}', values: "0x20 1 0x39"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="security"}', values: "1x60"}
      - {series: 'troupe_partitions_unowned{job="t", instance="n1"}', values: "0x60"}
      - {series: 'troupe_node_phase{job="t", instance="n1", phase="starting"}', values: "0x60"}
      - {series: 'troupe_members{job="t", instance="n1"}', values: "1x60"}
      - {series: 'troupe_certificate_end_timestamp_seconds{job="t", instance="n1"}', values: "0x60"}
      - {series: 'process_open_fds{job="t", instance="n1"}', values: "100x60"}
      - {series: 'process_max_fds{job="t", instance="n1"}', values: "1000x60"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="OK"}', values: "0+0.5x60"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="user", status="NOT_FOUND"}', values: "0+500x60"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="DEADLINE_EXCEEDED"}', values: "0x8 1x8 2x43"}
    promql_expr_test:
      - expr: &firing count without (alertstate, job, cause) (ALERTS{alertstate="firing"})
        eval_time: 5m15s
        exp_samples: []
      - {expr: *firing, eval_time: 5m30s, exp_samples: []}
      - {expr: *firing, eval_time: 7m30s, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: []}

  - name: all pods are gone, and are no targets any more
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x4 stale"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x4 stale"}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown", severity="page", cluster="c"}', value: 1}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown", severity="page", cluster="c"}', value: 1}

  - name: Prometheus starts without a history while all nodes are down
    interval: 15s
    input_series:
      - {series: 'up{job="troupe", instance="n1"}', values: "0x5 1x10"}
      - {series: 'up{job="other", instance="x"}', values: "0x16"}
      - {series: 'troupe_info{job="troupe", instance="n1", cluster="c"}', values: "_x6 1x10"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TroupeClusterDown", severity="page", cluster="troupe"}', value: 1}
      - {expr: *firing, eval_time: 2m, exp_samples: []}

  - name: a cluster that is renamed is not down
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x4 stale"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x4 stale"}
      - {series: 'up{job="t", instance="n2"}', values: "_x5 1x30"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="d"}', values: "_x5 1x30"}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: clusters of one name in two namespaces do not hide each other
    interval: 15s
    input_series:
      - {series: 'troupe_info{job="t", instance="p1", namespace="prod", cluster="c"}', values: "1x20"}
      - {series: 'troupe_members{job="t", instance="p1", namespace="prod"}', values: "2x20"}
      - {series: 'troupe_partitions_unowned{job="t", instance="p1", namespace="prod"}', values: "1365x20"}
      - {series: 'troupe_info{job="t", instance="p2", namespace="prod", cluster="c"}', values: "1x20"}
      - {series: 'troupe_members{job="t", instance="p2", namespace="prod"}', values: "2x20"}
      - {series: 'troupe_partitions_unowned{job="t", instance="p2", namespace="prod"}', values: "1365x20"}
      - {series: 'troupe_info{job="t", instance="s1", namespace="stage", cluster="c"}', values: "1x20"}
      - {series: 'troupe_members{job="t", instance="s1", namespace="stage"}', values: "1x20"}
      - {series: 'troupe_partitions_unowned{job="t", instance="s1", namespace="stage"}', values: "0x20"}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TroupePartitionsWithoutOwner", severity="page", namespace="prod", cluster="c"}', value: 1}

  - name: a node dies, partitions wait for it, and it comes back
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x40"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x40"}
      - {series: 'up{job="t", instance="n2"}', values: "1x40"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x40"}
      - {series: 'up{job="t", instance="n3"}', values: "1x3 0x19 1x16"}
      - {series: 'troupe_info{job="t", instance="n3", cluster="c"}', values: "1x3 stale _x19 1x16"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="node_dead", member="n3"}', values: "_x5 1x18 stale"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="partitions_wait", member="n3"}', values: "_x5 1x18 stale"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="node_dead", member="n3"}', values: "_x5 1x18 stale"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="partitions_wait", member="n3"}', values: "_x5 1x18 stale"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m30s
        exp_samples:
          - {labels: '{alertname="TroupeNodeDied", severity="page", cluster="c", member="n3"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="TroupeNodeDied", severity="page", cluster="c", member="n3"}', value: 1}
      - {expr: *firing, eval_time: 6m15s, exp_samples: []}

  - name: the database runs out of connections, and gets more
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x24"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x24"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="connections_low"}', values: "1x16 stale"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="connection_shared"}', values: "_x6 1x10 stale"}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="TroupeConnectionsLow", severity="ticket", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: a link is cut, then the node is isolated, and the network heals
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x20"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x20"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="link_cut", member="n2"}', values: "1x12 stale"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="node_isolated"}', values: "_x6 1x6 stale"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TroupeLinkCut", severity="ticket", cluster="c", instance="n1", member="n2"}', value: 1}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="TroupeLinkCut", severity="ticket", cluster="c", instance="n1", member="n2"}', value: 1}
          - {labels: '{alertname="TroupeNodeIsolated", severity="page", cluster="c", instance="n1"}', value: 1}
      - {expr: *firing, eval_time: 4m, exp_samples: []}

  - name: a node that was stopped, and a target that never answered
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x20"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x20"}
      - {series: 'up{job="t", instance="n2"}', values: "1x3 0x16"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x3 stale"}
      - {series: 'up{job="t", instance="n3"}', values: "0x20"}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="TroupeNodeDown", severity="ticket", cluster="c", instance="n2"}', value: 1}
          - {labels: '{alertname="TroupeNodeDown", severity="ticket", instance="n3"}', value: 1}

  - name: a node does not serve, and counts other members
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x20"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x20"}
      - {series: 'up{job="t", instance="n2"}', values: "1x20"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x20"}
      - {series: 'troupe_node_phase{job="t", instance="n2", phase="starting"}', values: "1x20"}
      - {series: 'troupe_members{job="t", instance="n1"}', values: "2x20"}
      - {series: 'troupe_members{job="t", instance="n2"}', values: "1x20"}
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="TroupeNodeDoesNotServe", severity="page", cluster="c", instance="n2"}', value: 1}
          - {labels: '{alertname="TroupeNodesDisagree", severity="ticket", cluster="c"}', value: 1}

  - name: the database is away for ten minutes, with all that follows
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x74"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x74"}
      - {series: 'up{job="t", instance="n2"}', values: "1x74"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x74"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="store_away"}', values: "0x3 1x39 0x30"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="store_away"}', values: "0x3 1x39 0x30"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="memory_short"}', values: "0x3 1x39 0x30"}
      - {series: 'troupe_store_up{job="t", instance="n1"}', values: "1x3 0x39 1x30"}
      - {series: 'troupe_node_phase{job="t", instance="n1", phase="suspended"}', values: "0x3 1x39 0x30"}
      - {series: 'troupe_partitions_unowned{job="t", instance="n1"}', values: "0x3 1x39 0x30"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="OK"}', values: "0+10x74"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="UNAVAILABLE"}', values: "0x3 0+100x39 3900x30"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m30s
        exp_samples:
          - {labels: '{alertname="TroupeStoreFails", severity="page", cluster="c"}', value: 1}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="TroupeStoreFails", severity="page", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 11m, exp_samples: []}
      - {expr: *firing, eval_time: 12m30s, exp_samples: []}
      - {expr: *firing, eval_time: 14m, exp_samples: []}
    alert_rule_test:
      - eval_time: 5m
        alertname: TroupeStoreFails
        exp_alerts:
          - exp_labels: {job: t, cluster: c, severity: page}
            exp_annotations:
              summary: "The database of c cannot be reached"
              action: "Run `troupe status` to see the database error. Do not restart nodes: unsaved changes could be lost."
              runbook_url: "docs/reference/alerts.md#troupestorefails"

  - name: a disk is full, which one node learns late
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x10"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x10"}
      - {series: 'up{job="t", instance="n2"}', values: "1x10"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x10"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="store_fails"}', values: "1x10"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="store_full"}', values: "0x3 1x6"}
    promql_expr_test:
      - expr: *firing
        eval_time: 45s
        exp_samples:
          - {labels: '{alertname="TroupeStoreFails", severity="page", cluster="c"}', value: 1}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TroupeStoreFails", severity="page", cluster="c"}', value: 1}
    alert_rule_test:
      - eval_time: 1m
        alertname: TroupeStoreFails
        exp_alerts:
          - exp_labels: {job: t, cluster: c, severity: page}
            exp_annotations:
              summary: "The database of c has a full disk"
              action: "Run `troupe status` to see the database error. Do not restart nodes: unsaved changes could be lost."
              runbook_url: "docs/reference/alerts.md#troupestorefails"

  - name: a hot entity, for which others wait
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x40"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x40"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="kind_busy", kind="venue"}', values: "1x19 stale"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="user", status="DEADLINE_EXCEEDED"}', values: "0+10x19 190x20"}
    promql_expr_test:
      - expr: *firing
        eval_time: 30s
        exp_samples:
          - {labels: '{alertname="TroupeKindBusy", severity="page", cluster="c", kind="venue"}', value: 1}
      - expr: *firing
        eval_time: 4m30s
        exp_samples:
          - {labels: '{alertname="TroupeKindBusy", severity="page", cluster="c", kind="venue"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}
      - {expr: *firing, eval_time: 6m30s, exp_samples: []}

  - name: a kind crashes in numbers on two nodes
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x70"}
      - {series: 'up{job="t", instance="n2"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n2", cluster="c"}', values: "1x70"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="kind_held", kind="venue"}', values: "_ 1x18 stale"}
      - {series: 'troupe_trouble{job="t", instance="n2", cause="kind_held", kind="venue"}', values: "_ 1x18 stale"}
      - {series: 'troupe_crashes_total{job="t", instance="n1", kind="venue"}', values: "0+20x19 380x50"}
      - {series: 'troupe_calls_total{job="t", instance="n1", kind="venue", status="UNAVAILABLE"}', values: "0+10x19 190x50"}
    promql_expr_test:
      - expr: *firing
        eval_time: 15s
        exp_samples:
          - {labels: '{alertname="TroupeKindHeld", severity="page", cluster="c", kind="venue"}', value: 1}
      - expr: *firing
        eval_time: 4m30s
        exp_samples:
          - {labels: '{alertname="TroupeKindHeld", severity="page", cluster="c", kind="venue"}', value: 1}
      - {expr: *firing, eval_time: 5m30s, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 15m, exp_samples: []}

  - name: copies are lost, by the word of a node that has just started
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "_x4 1x66"}
      - {series: 'troupe_copies_lost_total{job="t", instance="n1"}', values: "_x4 683x66"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TroupeCopiesLost", severity="page", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 16m30s, exp_samples: []}

  - name: a node discards acknowledged changes
    interval: 15s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x70"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "_x4 1x66"}
      - {series: 'troupe_changes_lost_total{job="t", instance="n1"}', values: "_x4 683x66"}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="TroupeChangesLost", severity="page", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 16m30s, exp_samples: []}

  - name: messages are parked, and then retried
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x6"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x6"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="messages_parked"}', values: "1x3 0x2"}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TroupeMessagesParked", severity="ticket", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 5m, exp_samples: []}

  - name: a backlog is full, and then drains
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x7"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x7"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="backlog_full"}', values: "1x4 0x2"}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="TroupeBacklogFull", severity="ticket", cluster="c", instance="n1"}', value: 1}
      - {expr: *firing, eval_time: 6m, exp_samples: []}

  - name: an occurrence of a repeating reminder fails
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x64"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x64"}
      - {series: 'troupe_reminder_occurrences_failed_total{job="t", instance="n1"}', values: "0x1 1x62"}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: []}
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="TroupeScheduleFails", severity="ticket", cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 63m, exp_samples: []}

  - name: a lock of a transaction lasts, first alone and then during a store outage
    interval: 30s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x14"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x14"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="transaction_stuck"}', values: "1x10 0x3"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="store_away"}', values: "0x5 1x4 0x3"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TroupeTransactionStuck", instance="n1"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m30s
        exp_samples:
          - {labels: '{alertname="TroupeStoreFails"}', value: 1}
      - {expr: *firing, eval_time: 6m30s, exp_samples: []}

  - name: one task lacks a worker for minutes, and another only briefly
    interval: 30s
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x10"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x10"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="task_unserved", task="reply"}', values: "1x6 stale"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="task_unserved", task="mail"}', values: "_x4 1 stale"}
    promql_expr_test:
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 2m20s
        exp_samples:
          - {labels: '{alertname="TroupeTaskUnserved", task="reply"}', value: 1}
      - {expr: *firing, eval_time: 4m, exp_samples: []}

  - name: a full trail
    interval: 1m
    input_series:
      - {series: 'up{job="t", instance="n1"}', values: "1x35"}
      - {series: 'troupe_info{job="t", instance="n1", cluster="c"}', values: "1x35"}
      - {series: 'troupe_trouble{job="t", instance="n1", cause="trail_full"}', values: "1x3 0x30"}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="TroupeTrailFull", severity="ticket", cluster="c", instance="n1"}', value: 1}
      - {expr: *firing, eval_time: 33m, exp_samples: []}
