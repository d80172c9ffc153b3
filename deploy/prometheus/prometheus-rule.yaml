# Made from alerts.yml by make-rule.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: troupe
spec:
  groups:
    - name: troupe
      interval: 5s
      rules:
        # When each node last answered. A target that is down has no metrics, so the rule reads its own past to know the
        # cluster: for as long as the node is a target, and for a day at least.
        - record: troupe:node_seen:timestamp_seconds
          expr: |
            max by (job, namespace, cluster, instance) (timestamp(troupe_info))
            or on (job, namespace, instance) (
              topk by (job, namespace, instance) (1, max_over_time(troupe:node_seen:timestamp_seconds[2h]))
              and on (job, namespace, instance) up)
            or on (job, namespace, instance)
              topk by (job, namespace, instance) (1, max_over_time(troupe:node_seen:timestamp_seconds[2h])) > time() - 86400

        # 1 for a node that answers, 0 for a target that did. Other rules multiply by it to get the label cluster.
        - record: troupe:node:up
          expr: |
            (troupe:node_seen:timestamp_seconds * 0 + 1 and on (job, namespace, instance) troupe_info)
            or (troupe:node_seen:timestamp_seconds * 0 and on (job, namespace, instance) up)

        # What each node says is wrong.
        - record: troupe:node:trouble
          expr: |
            max by (job, namespace, instance, cause, kind, member, task) (troupe_trouble == 1)
            * on (job, namespace, instance) group_left (cluster) troupe:node:up

        - record: troupe:cluster:trouble
          expr: max by (job, namespace, cluster, cause, kind, member, task) (troupe:node:trouble)

        - record: troupe:cluster_members:max
          expr: max by (job, namespace, cluster) (troupe_members * on (job, namespace, instance) group_left (cluster) troupe:node:up)

        # Nodes.

        # Without targets, a cluster counts as renamed or removed if another one answers in its job and namespace.
        # The last part is for a Prometheus that has never reached a node, and knows the targets by their job alone.
        - alert: TroupeClusterDown
          expr: |
            max by (job, namespace, cluster) (troupe:node:up) == 0
            or (count by (job, namespace, cluster) (troupe:node_seen:timestamp_seconds) unless on (job, namespace) troupe:node:up == 1)
            or (
              label_replace(max by (job, namespace) (up{job="troupe"}) == 0, "cluster", "$1", "job", "(.*)")
              unless on (job, namespace) troupe:node_seen:timestamp_seconds)
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "No node of {{ $labels.cluster }} is reachable"
            action: "Start the nodes, or fix the network between Prometheus and the nodes. Their logs show why they exited."
            runbook_url: "docs/reference/alerts.md#troupeclusterdown"

        - alert: TroupeNodeDied
          expr: troupe:cluster:trouble{cause="node_dead"} and on (job, namespace, cluster) troupe:node:up == 0
          for: 15s
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.member }} of {{ $labels.cluster }} is dead or unreachable"
            action: "Restart it. Only if it is permanently lost, run `troupe evict {{ $labels.member }}` and remove the target."
            runbook_url: "docs/reference/alerts.md#troupenodedied"

        - alert: TroupeConnectionsLow
          expr: max by (job, namespace, cluster) (troupe:cluster:trouble{cause=~"connections_low|connection_shared"})
          for: 2m
          labels: {severity: ticket}
          annotations:
            summary: "The database of {{ $labels.cluster }} is running out of connections"
            action: "Raise its connection limit, lower store-connections, or use a pooler."
            runbook_url: "docs/reference/alerts.md#troupeconnectionslow"

        - alert: TroupeLinkCut
          expr: troupe:node:trouble{cause="link_cut"}
          for: 30s
          labels: {severity: ticket}
          annotations:
            summary: "The link from {{ $labels.instance }} to {{ $labels.member }} of {{ $labels.cluster }} is cut"
            action: "Check the network and firewall between the two nodes' peer ports."
            runbook_url: "docs/reference/alerts.md#troupelinkcut"

        - alert: TroupeNodeIsolated
          expr: troupe:node:trouble{cause="node_isolated"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.instance }} is cut off from the other nodes of {{ $labels.cluster }}"
            action: "Fix the network between the nodes. The node rejoins automatically."
            runbook_url: "docs/reference/alerts.md#troupenodeisolated"

        # The second part is for a target that has never answered, and so has no cluster.
        - alert: TroupeNodeDown
          expr: |
            (
              troupe:node:up == 0 and on (job, namespace, cluster) troupe:node:up == 1
              unless on (job, namespace, cluster) troupe:cluster:trouble{cause="node_dead"}
            ) or (
              max by (job, namespace, instance) (up) == 0 and on (job, namespace) troupe:node:up == 1
              unless on (job, namespace, instance) troupe:node:up
            )
          for: 2m
          labels: {severity: ticket}
          annotations:
            summary: "Prometheus cannot reach {{ $labels.instance }}"
            action: "Run `troupe members` to see whether the node was stopped or is still active."
            runbook_url: "docs/reference/alerts.md#troupenodedown"

        - alert: TroupeFewerNodes
          expr: |
            troupe:cluster_members:max < max_over_time(troupe:cluster_members:max[1d])
            unless on (job, namespace, cluster) troupe:node:up == 0
          for: 15m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.cluster }} has {{ $value }} nodes, fewer than its peak in the last day"
            action: "Look for a pending pod or a removed target. If you scaled down on purpose, silence this alert for a day."
            runbook_url: "docs/reference/alerts.md#troupefewernodes"

        - alert: TroupeNodeDoesNotServe
          expr: |
            sum by (job, namespace, instance) (troupe_node_phase{phase=~"starting|suspended"})
              * on (job, namespace, instance) group_left (cluster) troupe:node:up == 1
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 2m
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.instance }} is running but not serving"
            action: "Check `troupe status` and the node's log. An earlier process may still hold its name or lease."
            runbook_url: "docs/reference/alerts.md#troupenodedoesnotserve"

        - alert: TroupeNodesDisagree
          expr: |
            troupe:cluster_members:max
              != min by (job, namespace, cluster) (troupe_members * on (job, namespace, instance) group_left (cluster) troupe:node:up)
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|not_serving"}
          for: 3m
          labels: {severity: ticket}
          annotations:
            summary: "The nodes of {{ $labels.cluster }} disagree on the number of members"
            action: "Run `troupe check`, and make sure that all nodes can reach each other on the gossip port."
            runbook_url: "docs/reference/alerts.md#troupenodesdisagree"

        - alert: TroupePartitionsWithoutOwner
          expr: |
            (
              min by (job, namespace, cluster) (troupe_partitions_unowned * on (job, namespace, instance) group_left (cluster) troupe:node:up) > 0
              or max by (job, namespace, cluster) (troupe:cluster:trouble{cause="partitions_wait"})
            )
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
            unless on (job, namespace, cluster) (
              troupe:cluster:trouble{cause="partitions_wait"} and on (job, namespace, cluster) ALERTS{alertname="TroupeNodeDied"})
          for: 1m
          labels: {severity: page}
          annotations:
            summary: "Some partitions of {{ $labels.cluster }} have no serving owner, so their entities are unavailable"
            action: "Run `troupe status` to see which node is unresponsive or which kind is missing."
            runbook_url: "docs/reference/alerts.md#troupepartitionswithoutowner"

        # The store.

        # The cause is in the value, not in a label: the alert stays the same one when the nodes learn more.
        - alert: TroupeStoreFails
          expr: |
            max by (job, namespace, cluster) (
              troupe:cluster:trouble{cause="store_full"} * 3
              or troupe:cluster:trouble{cause="store_away"} * 2
              or troupe:cluster:trouble{cause="store_fails"})
          for: 20s
          labels: {severity: page}
          annotations:
            summary: >-
              The database of {{ $labels.cluster }}
              {{ if eq $value 3.0 }}has a full disk{{ else if eq $value 2.0 }}cannot be reached{{ else }}is failing requests{{ end }}
            action: "Run `troupe status` to see the database error. Do not restart nodes: unsaved changes could be lost."
            runbook_url: "docs/reference/alerts.md#troupestorefails"

        - alert: TroupeCommitsSlow
          expr: max_over_time(troupe:cluster:trouble{cause="commits_slow"}[1m])
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "Database commits of {{ $labels.cluster }} are slow"
            action: "Durable calls are delayed. Check the database's disk, load and network latency."
            runbook_url: "docs/reference/alerts.md#troupecommitsslow"

        # Unsaved changes.

        # Not increase(): a node counts its losses as soon as it starts, mostly before it is scraped for the first time.
        - alert: TroupeCopiesLost
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) (
                troupe_copies_lost_total > 0 unless troupe_copies_lost_total == troupe_copies_lost_total offset 15m))
          labels: {severity: page}
          annotations:
            summary: "A crash recovery in {{ $labels.cluster }} did not finish, so unsaved changes may be lost"
            action: "`troupe status` names the crashed node. The log of the node that took over names the partitions."
            runbook_url: "docs/reference/alerts.md#troupecopieslost"

        - alert: TroupeChangesLost
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) (
                troupe_changes_lost_total > 0 unless troupe_changes_lost_total == troupe_changes_lost_total offset 15m))
          labels: {severity: page}
          annotations:
            summary: "Acknowledged changes in {{ $labels.cluster }} were discarded unsaved, or lost by the database"
            action: "`troupe status` names the node and the cause. The node's log names the entities."
            runbook_url: "docs/reference/alerts.md#troupechangeslost"

        - alert: TroupeMessagesParked
          expr: troupe:cluster:trouble{cause="messages_parked"}
          for: 1m
          labels: {severity: ticket}
          annotations:
            summary: "Durable messages, reminders or tasks in {{ $labels.cluster }} are parked"
            action: "`troupe outbox` and `troupe tasks` list them. Fix the cause, then retry or drop them."
            runbook_url: "docs/reference/alerts.md#troupemessagesparked"

        - alert: TroupeBacklogFull
          expr: |
            troupe:node:trouble{cause="backlog_full"}
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 2m
          labels: {severity: ticket}
          annotations:
            summary: "An entity on {{ $labels.instance }} refuses calls because its backlog is full"
            action: "`troupe status` names the entity and the setting. Fix what blocks its messages or tasks."
            runbook_url: "docs/reference/alerts.md#troupebacklogfull"

        - alert: TroupeScheduleFails
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) (
                troupe_reminder_occurrences_failed_total > 0
                unless troupe_reminder_occurrences_failed_total == troupe_reminder_occurrences_failed_total offset 1h))
          labels: {severity: ticket}
          annotations:
            summary: "An occurrence of a repeating reminder in {{ $labels.cluster }} failed"
            action: "The node's log names the entity and the error. `troupe reminders KIND/ID` counts the failures."
            runbook_url: "docs/reference/alerts.md#troupeschedulefails"

        - alert: TroupeTrailFull
          expr: |
            troupe:node:trouble{cause="trail_full"}
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 1m
          labels: {severity: ticket}
          annotations:
            summary: "The trail of {{ $labels.instance }} is full, so replies wait for the database"
            action: "Raise `trail-max`, or save kinds with large states more often."
            runbook_url: "docs/reference/alerts.md#troupetrailfull"

        # Transactions.

        - alert: TroupeTransactionStuck
          expr: |
            troupe:node:trouble{cause="transaction_stuck"}
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "A transaction keeps entities on {{ $labels.instance }} locked, so their calls wait"
            action: "Run `troupe status`, then `troupe why KIND/ID` for the lock's phase and coordinator. Check the database."
            runbook_url: "docs/reference/alerts.md#troupetransactionstuck"

        # Kinds.

        # The window bridges a scrape at which the kind was being tried again.
        - alert: TroupeKindHeld
          expr: max_over_time(troupe:cluster:trouble{cause="kind_held"}[20s])
          labels: {severity: page}
          annotations:
            summary: "The circuit breaker of {{ $labels.kind }} is open: many entities crashed, and calls are rejected"
            action: "Run `troupe status` for the reason. If a release caused this, roll it back."
            runbook_url: "docs/reference/alerts.md#troupekindheld"

        - alert: TroupeKindBusy
          expr: troupe:cluster:trouble{cause="kind_busy"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "Slow handlers of {{ $labels.kind }} are delaying other entities on a node"
            action: "`troupe status` names the entity, and `troupe top` the methods. Reduce the call rate or speed up the handler."
            runbook_url: "docs/reference/alerts.md#troupekindbusy"

        - alert: TroupeKindUnserved
          expr: troupe:cluster:trouble{cause="kind_unserved"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "No node can run {{ $labels.kind }}, so its calls are rejected"
            action: "Run `troupe status` to see whether its workers exited or its plugin is missing."
            runbook_url: "docs/reference/alerts.md#troupekindunserved"

        # The node has already waited for 30 seconds. A program that cannot start lacks its kinds, too.
        - alert: TroupeTaskUnserved
          expr: |
            troupe:cluster:trouble{cause="task_unserved"}
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause="kind_unserved"}
          for: 1m
          labels: {severity: page}
          annotations:
            summary: "Tasks named {{ $labels.task }} are queued on a node that has no worker for them"
            action: "`troupe status` names the node. Deploy a worker that has the task, or cancel the tasks."
            runbook_url: "docs/reference/alerts.md#troupetaskunserved"

        - alert: TroupeKindsDiffer
          expr: max by (job, namespace, cluster) (troupe:cluster:trouble{cause=~"kind_lacking|kind_closed"})
          for: 30m
          labels: {severity: ticket}
          annotations:
            summary: "The nodes of {{ $labels.cluster }} do not have the same kinds"
            action: "`troupe kinds` lists each node's kinds. Finish the rollout or roll it back."
            runbook_url: "docs/reference/alerts.md#troupekindsdiffer"

        - alert: TroupeCrashes
          expr: |
            sum by (job, namespace, cluster, kind) (
              increase(troupe_crashes_total[10m]) * on (job, namespace, instance) group_left (cluster) troupe:node:up) > 10
            unless on (job, namespace, cluster, kind) max_over_time(troupe:cluster:trouble{cause="kind_held"}[10m])
          for: 1m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $value | humanize }} entities of {{ $labels.kind }} crashed in 10 minutes"
            action: "Check the log for the causes. `troupe quarantine` lists quarantined entities."
            runbook_url: "docs/reference/alerts.md#troupecrashes"

        - alert: TroupeEntityEndsNodes
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) increase(troupe_blamed_total[10m]) > 0)
          labels: {severity: page}
          annotations:
            summary: "An entity crashed a node of {{ $labels.cluster }} and is quarantined"
            action: "`troupe quarantine` names the entity. Fix the plugin, then run `troupe release KIND/ID`."
            runbook_url: "docs/reference/alerts.md#troupeentityendsnodes"

        # What a node runs out of.

        - alert: TroupeMemoryShort
          expr: troupe:cluster:trouble{cause="memory_short"} unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "Nodes of {{ $labels.cluster }} are rejecting calls because a memory limit is reached"
            action: "`troupe status` names the limit. Raise it, or add a node."
            runbook_url: "docs/reference/alerts.md#troupememoryshort"

        # The lowest values are compared, as peaks come and go.
        - alert: TroupeMemoryGrows
          expr: |
            (
              min_over_time(process_resident_memory_bytes[15m]) - min_over_time(process_resident_memory_bytes[15m] offset 15m)
              > 4 * 2^20 + 2 * clamp_min(troupe_entities_memory_bytes - min_over_time(troupe_entities_memory_bytes[30m]), 0)
            ) * on (job, namespace, instance) group_left (cluster) (troupe:node:up == 1)
          for: 45m
          labels: {severity: ticket}
          annotations:
            summary: "Memory use of {{ $labels.instance }} grows by {{ $value | humanize1024 }}B every 15 minutes, faster than its entities"
            action: "A plugin may be leaking memory. Restart the node before memory runs out, and fix the leak."
            runbook_url: "docs/reference/alerts.md#troupememorygrows"

        - alert: TroupeLoopLate
          expr: max_over_time(troupe:node:trouble{cause="overloaded"}[1m])
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.instance }} is not getting enough CPU time"
            action: "Check the log for a blocking callback. If there is none, reduce the machine's load or add a node."
            runbook_url: "docs/reference/alerts.md#troupelooplate"

        - alert: TroupeFewDescriptors
          expr: process_open_fds / process_max_fds * on (job, namespace, instance) group_left (cluster) troupe:node:up > 0.8
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptors"
            action: "Raise the open file limit (LimitNOFILE= in systemd), or find the client that holds the connections."
            runbook_url: "docs/reference/alerts.md#troupefewdescriptors"

        - record: troupe:cluster_certificate_left:seconds
          expr: |
            min by (job, namespace, cluster) (
              ((troupe_certificate_end_timestamp_seconds > 0) - time())
              * on (job, namespace, instance) group_left (cluster) (troupe:node:up == 1))

        - alert: TroupeCertificateExpiresSoon
          expr: 86400 <= troupe:cluster_certificate_left:seconds < 21 * 86400
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "A certificate of {{ $labels.cluster }} expires in {{ $value | humanizeDuration }}"
            action: "`troupe status` names the nodes. Replace the certificate; nodes reload it within a minute."
            runbook_url: "docs/reference/alerts.md#troupecertificateexpiressoon"

        - alert: TroupeCertificateExpires
          expr: troupe:cluster_certificate_left:seconds < 86400
          labels: {severity: page}
          annotations:
            summary: >-
              A certificate of {{ $labels.cluster }}
              {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}
            action: "Replace the certificate before restarting any node. After expiry, open connections work but new ones fail."
            runbook_url: "docs/reference/alerts.md#troupecertificateexpires"

        # Symptoms that no cause above explains.

        - alert: TroupeErrors
          expr: |
            (
              sum by (job, namespace, cluster, kind) (
                increase(troupe_calls_total{status=~"INTERNAL|UNAVAILABLE|UNKNOWN|DEADLINE_EXCEEDED|DATA_LOSS|RESOURCE_EXHAUSTED"}[2m])
                * on (job, namespace, instance) group_left (cluster) troupe:node:up) >= 3
            ) / sum by (job, namespace, cluster, kind) (
              increase(troupe_calls_total[2m]) * on (job, namespace, instance) group_left (cluster) troupe:node:up) > 0.01
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|partitions_.*|kind_busy|memory_short|certificate_ended"}
            unless on (job, namespace, cluster, kind) troupe:cluster:trouble{cause=~"kind_held|kind_unserved"}
          for: 3m
          labels: {severity: page}
          annotations:
            summary: "{{ $value | humanizePercentage }} of calls to {{ $labels.kind }} are failing"
            action: "Break down `troupe_calls_total` by method and status. Callers receive the full error message."
            runbook_url: "docs/reference/alerts.md#troupeerrors"

        - alert: TroupeSlow
          expr: |
            histogram_quantile(0.99, sum by (job, namespace, cluster, kind, le) (
              rate(troupe_call_duration_seconds_bucket[5m]) * on (job, namespace, instance) group_left (cluster) troupe:node:up)) > 1
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|partitions_.*|kind_busy|overloaded|commits_slow"}
          for: 10m
          labels: {severity: ticket}
          annotations:
            summary: "The p99 latency of {{ $labels.kind }} is {{ $value | humanizeDuration }}"
            action: "`troupe top` shows the busiest entities and methods. The node's log breaks down the slowest calls."
            runbook_url: "docs/reference/alerts.md#troupeslow"
