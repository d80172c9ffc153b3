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

        # What each node says is wrong. Of versions without troupe_trouble, their figures stand in for three causes.
        - record: troupe:node:trouble
          expr: |
            max by (job, namespace, instance, cause, kind, member) (
              troupe_trouble == 1
              or (
                label_replace(troupe_store_up == bool 0, "cause", "store_fails", "", "") == 1
                or label_replace(troupe_kind_held == 1, "cause", "kind_held", "", "")
                or label_replace(rate(troupe_slow_callbacks_seconds_total[1m]) > bool 0.25, "cause", "kind_busy", "", "") == 1
              ) unless on (job, namespace, instance) troupe_trouble
            ) * on (job, namespace, instance) group_left (cluster) troupe:node:up

        - record: troupe:cluster:trouble
          expr: max by (job, namespace, cluster, cause, kind, member) (troupe:node:trouble)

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
            summary: "No node of {{ $labels.cluster }} answers"
            action: "Start the nodes, or mend the way from Prometheus to them. Their logs say why they have ended."
            runbook_url: "docs/alerts.md#troupeclusterdown"

        - alert: TroupeNodeDied
          expr: troupe:cluster:trouble{cause="node_dead"} and on (job, namespace, cluster) troupe:node:up == 0
          for: 15s
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.member }} of {{ $labels.cluster }} has died, or is cut off"
            action: "Start it again. Only if it is gone for good: `troupe evict {{ $labels.member }}`, and remove the target."
            runbook_url: "docs/alerts.md#troupenodedied"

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
            summary: "{{ $labels.instance }} does not answer"
            action: "It was stopped, or only Prometheus cannot reach it: `troupe members` tells which."
            runbook_url: "docs/alerts.md#troupenodedown"

        - alert: TroupeFewerNodes
          expr: |
            troupe:cluster_members:max < max_over_time(troupe:cluster_members:max[1d])
            unless on (job, namespace, cluster) troupe:node:up == 0
          for: 15m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.cluster }} has {{ $value }} nodes left, fewer than within the last day"
            action: "A node is not even a target any more: look for a pod that is pending. If that is meant, silence this for a day."
            runbook_url: "docs/alerts.md#troupefewernodes"

        - alert: TroupeNodeDoesNotServe
          expr: |
            sum by (job, namespace, instance) (troupe_node_phase{phase=~"starting|suspended"})
              * on (job, namespace, instance) group_left (cluster) troupe:node:up == 1
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 2m
          labels: {severity: page}
          annotations:
            summary: "{{ $labels.instance }} runs, but does not serve"
            action: "`troupe status` and its log say what it waits for: its name, a lease of another run."
            runbook_url: "docs/alerts.md#troupenodedoesnotserve"

        - alert: TroupeNodesDisagree
          expr: |
            troupe:cluster_members:max
              != min by (job, namespace, cluster) (troupe_members * on (job, namespace, instance) group_left (cluster) troupe:node:up)
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|not_serving"}
          for: 3m
          labels: {severity: ticket}
          annotations:
            summary: "The nodes of {{ $labels.cluster }} do not agree on how many there are"
            action: "Some cannot reach each other at the gossip port. `troupe status` says which."
            runbook_url: "docs/alerts.md#troupenodesdisagree"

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
            summary: "Partitions of {{ $labels.cluster }} have no owner that serves them: their entities do not answer"
            action: "`troupe status` says for whom the nodes wait, or which kind they lack."
            runbook_url: "docs/alerts.md#troupepartitionswithoutowner"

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
              {{ if eq $value 3.0 }}has a full disk{{ else if eq $value 2.0 }}cannot be reached{{ else }}does not do what it is asked{{ end }}
            action: "`troupe status` has the database's own words. Do not restart nodes: changes that are only in memory would be lost."
            runbook_url: "docs/alerts.md#troupestorefails"

        - alert: TroupeCommitsSlow
          expr: max_over_time(troupe:cluster:trouble{cause="commits_slow"}[1m])
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "The database of {{ $labels.cluster }} is slow to commit, while the nodes have time"
            action: "Durable calls wait for it. Look at the database's disk and load, and at the network between."
            runbook_url: "docs/alerts.md#troupecommitsslow"

        # Copies of unsaved changes.

        # Not increase(): a node counts its losses as soon as it starts, mostly before it is scraped for the first time.
        - alert: TroupeCopiesLost
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) (
                troupe_copies_lost_total > 0 unless troupe_copies_lost_total == troupe_copies_lost_total offset 15m))
          labels: {severity: page}
          annotations:
            summary: "Changes that {{ $labels.cluster }} has acknowledged at level replica may be lost"
            action: "`troupe status` names the owner and its backup; `troupe why KIND/ID` tells whether an entity is concerned."
            runbook_url: "docs/alerts.md#troupecopieslost"

        - alert: TroupeTrailFull
          expr: |
            troupe:node:trouble{cause="trail_full"}
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 1m
          labels: {severity: ticket}
          annotations:
            summary: "The trail of {{ $labels.instance }} is full: replies wait for the database instead"
            action: "Raise `trail-max`, or have kinds with large states saved more often."
            runbook_url: "docs/alerts.md#troupetrailfull"

        - alert: TroupeReplicaAsDurable
          expr: |
            sum by (job, namespace, cluster, reason) (
              rate(troupe_replica_as_durable_total{reason=~"no_room|slow|old_peer|unpaired"}[5m])
              * on (job, namespace, instance) group_left (cluster) troupe:node:up) > 0.1
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|node_dead|overloaded"}
          for: 30m
          labels: {severity: ticket}
          annotations:
            summary: "Calls at level replica wait for the database of {{ $labels.cluster }}: {{ $labels.reason }}"
            action: "They are as safe, but slower. `troupe status` says why in words."
            runbook_url: "docs/alerts.md#troupereplicaasdurable"

        # Kinds.

        # The window bridges a scrape at which the kind was being tried again.
        - alert: TroupeKindHeld
          expr: max_over_time(troupe:cluster:trouble{cause="kind_held"}[20s])
          labels: {severity: page}
          annotations:
            summary: "Calls of {{ $labels.kind }} are refused: its entities crash in numbers"
            action: "`troupe status` says why. A faulty version of the plug-in? Go back to the one before."
            runbook_url: "docs/alerts.md#troupekindheld"

        - alert: TroupeKindBusy
          expr: troupe:cluster:trouble{cause="kind_busy"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "Slow handlers of {{ $labels.kind }} keep a node busy, and its other entities wait"
            action: "`troupe status` names the entity, `troupe top` the methods. Call it less, or have the handler shortened."
            runbook_url: "docs/alerts.md#troupekindbusy"

        - alert: TroupeKindUnserved
          expr: troupe:cluster:trouble{cause="kind_unserved"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "No node runs {{ $labels.kind }}: its calls are refused"
            action: "`troupe status` says whether its workers have died, or the nodes lack the plug-in."
            runbook_url: "docs/alerts.md#troupekindunserved"

        - alert: TroupeKindsDiffer
          expr: max by (job, namespace, cluster) (troupe:cluster:trouble{cause=~"kind_lacking|kind_closed"})
          for: 30m
          labels: {severity: ticket}
          annotations:
            summary: "The nodes of {{ $labels.cluster }} do not have the same kinds"
            action: "`troupe kinds` shows who has what. Finish the rollout, or take it back."
            runbook_url: "docs/alerts.md#troupekindsdiffer"

        - alert: TroupeCrashes
          expr: |
            sum by (job, namespace, cluster, kind) (
              increase(troupe_crashes_total[10m]) * on (job, namespace, instance) group_left (cluster) troupe:node:up) > 10
            unless on (job, namespace, cluster, kind) max_over_time(troupe:cluster:trouble{cause="kind_held"}[10m])
          for: 1m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $value | humanize }} entities of {{ $labels.kind }} have crashed in 10 minutes"
            action: "The log names them and why. `troupe quarantine` lists those that are held back."
            runbook_url: "docs/alerts.md#troupecrashes"

        - alert: TroupeEntityEndsNodes
          expr: |
            count by (job, namespace, cluster) (
              troupe:node_seen:timestamp_seconds and on (job, namespace, instance) increase(troupe_blamed_total[10m]) > 0)
          labels: {severity: page}
          annotations:
            summary: "An entity has ended the process of a node of {{ $labels.cluster }}, and is held back"
            action: "`troupe quarantine` names it. When the plug-in is mended: `troupe release KIND/ID`."
            runbook_url: "docs/alerts.md#troupeentityendsnodes"

        # What a node runs out of.

        - alert: TroupeMemoryShort
          expr: troupe:cluster:trouble{cause="memory_short"} unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*"}
          for: 30s
          labels: {severity: page}
          annotations:
            summary: "Nodes of {{ $labels.cluster }} refuse calls for lack of memory"
            action: "`troupe status` names the limit. Raise it, or add a node."
            runbook_url: "docs/alerts.md#troupememoryshort"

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
            summary: "{{ $labels.instance }} takes {{ $value | humanize1024 }}B more every 15 minutes, and its entities do not explain it"
            action: "A plug-in probably leaks. Restart the node before the machine is full, and tell the kind's author."
            runbook_url: "docs/alerts.md#troupememorygrows"

        - alert: TroupeLoopLate
          expr: max_over_time(troupe:node:trouble{cause="overloaded"}[1m])
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.instance }} has too little processor time"
            action: "The log names a callback that held it up; if none, take load off the machine, or add a node."
            runbook_url: "docs/alerts.md#troupelooplate"

        - alert: TroupeFewDescriptors
          expr: process_open_fds / process_max_fds * on (job, namespace, instance) group_left (cluster) troupe:node:up > 0.8
          for: 5m
          labels: {severity: ticket}
          annotations:
            summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its file descriptors"
            action: "Raise the limit on open files (LimitNOFILE= in a unit), or see who keeps so many connections."
            runbook_url: "docs/alerts.md#troupefewdescriptors"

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
            action: "`troupe status` names the nodes. Put a new one in its place: it is read within a minute."
            runbook_url: "docs/alerts.md#troupecertificateexpiressoon"

        - alert: TroupeCertificateExpires
          expr: troupe:cluster_certificate_left:seconds < 86400
          labels: {severity: page}
          annotations:
            summary: >-
              A certificate of {{ $labels.cluster }}
              {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}
            action: "Put a new one in its place. Do not restart nodes before: open connections go on, new ones fail."
            runbook_url: "docs/alerts.md#troupecertificateexpires"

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
            summary: "{{ $value | humanizePercentage }} of the calls to {{ $labels.kind }} fail"
            action: "`troupe_calls_total` has them by method and status; the callers have the reason in words."
            runbook_url: "docs/alerts.md#troupeerrors"

        - alert: TroupeSlow
          expr: |
            histogram_quantile(0.99, sum by (job, namespace, cluster, kind, le) (
              rate(troupe_call_duration_seconds_bucket[5m]) * on (job, namespace, instance) group_left (cluster) troupe:node:up)) > 1
            unless on (job, namespace, cluster) troupe:cluster:trouble{cause=~"store_.*|partitions_.*|kind_busy|overloaded|commits_slow"}
          for: 10m
          labels: {severity: ticket}
          annotations:
            summary: "One call in 100 to {{ $labels.kind }} takes longer than {{ $value | humanizeDuration }}"
            action: "`troupe top` shows what takes the time, and the node's log where that of the slowest call went."
            runbook_url: "docs/alerts.md#troupeslow"
