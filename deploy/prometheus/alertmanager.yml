# Sample Alertmanager configuration: pages go to the on-call receiver, tickets to a queue. Use your own receivers.
# No inhibit_rules are needed, because alerts.yml already suppresses symptoms of a known cause.
route:
  receiver: tickets
  # One notification for each alert and cluster, however many nodes or kinds it is about.
  group_by: [alertname, job, namespace, cluster]
  group_wait: 1m
  group_interval: 15m
  repeat_interval: 24h
  routes:
    - matchers: ['severity = "page"']
      receiver: on-call
      group_wait: 5s
      # Also delays notifications about resolved alerts.
      group_interval: 10s
      repeat_interval: 4h

receivers:
  - name: on-call
    webhook_configs:
      - url: http://pager.example/troupe
        send_resolved: true
  - name: tickets
    webhook_configs:
      - url: http://tickets.example/troupe
        send_resolved: true
