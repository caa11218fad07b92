# Rules for Prometheus. Each says what to look at first; /-/manual/operating/monitoring says more.
groups:
  - name: quartet
    rules:
      # The name of the job in the scrape configuration.
      - alert: QuartetHostDown
        expr: up{job="quartet"} == 0 or absent(up{job="quartet"})
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer on /metrics: is the host running, and does its loop turn?"
      - alert: QuartetWorkerRestarted
        expr: increase(quartet_worker_restarts_total[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A worker of {{ $labels.instance }} died or hung: the log has its exit code"
      - alert: QuartetPluginDown
        expr: max by (instance, plugin) (quartet_plugin_state{state=~"failed|backoff"}) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.plugin }} does not run on {{ $labels.instance }}: /-/plugins says why"
      - alert: QuartetPluginNotLoaded
        expr: quartet_plugins_not_loaded > 0
        labels: {severity: ticket}
        annotations:
          summary: "An enabled plugin cannot be loaded on {{ $labels.instance }}: quartet plugins check"
      - alert: QuartetPluginDegraded
        expr: max by (instance, plugin) (quartet_plugin_state{state="degraded"}) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "A health check of {{ $labels.plugin }} fails on {{ $labels.instance }}: /readyz?verbose"
      - alert: QuartetReloadRefused
        expr: max by (instance) (quartet_reload_refused) == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refused a reload, and runs with its old configuration: quartet doctor says why"
      - alert: QuartetServerErrors
        expr: >-
          sum by (instance, plugin) (rate(quartet_http_responses_total{status="5xx"}[5m]))
          / sum by (instance, plugin) (rate(quartet_http_responses_total[5m])) > 0.02
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.plugin }} answers more than 2 % with errors on {{ $labels.instance }}: look in the log"
      - alert: QuartetLoopLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(quartet_event_loop_lag_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "The event loop of {{ $labels.instance }} is late: something blocks it, or the processor is full"
      - alert: QuartetPostgresPoolFull
        expr: quartet_postgres_waiting > 0 and quartet_postgres_in_use >= quartet_postgres_connections_max
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.plugin }} waits for connections to Postgres on {{ $labels.instance }}"
      # One failure keeps a rate above 0 for the whole window, so `for` must be longer than the window.
      - alert: QuartetPostgresAway
        expr: rate(quartet_postgres_connect_failures_total[2m]) > 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.plugin }} cannot connect to Postgres on {{ $labels.instance }}"
      - alert: QuartetRedisAway
        expr: rate(quartet_redis_connect_failures_total[2m]) > 0
        for: 3m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.plugin }} cannot connect to Redis on {{ $labels.instance }}"
      - alert: QuartetEngineRefuses
        expr: rate(quartet_engine_refused_connections_total[2m]) > 0
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses connections: connections_max is reached"
      # Renewal programs act with a third of the lifetime left. Lower the limits for certificates of less than 45 days.
      - alert: QuartetCertificateExpiresSoon
        expr: min by (instance, certfile) (quartet_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.certfile }} on {{ $labels.instance }} expires within 14 days: check its renewal, and the log"
      - alert: QuartetCertificateExpires
        expr: min by (instance, certfile) (quartet_certificate_expiry_timestamp_seconds) - time() < 2 * 86400
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.certfile }} on {{ $labels.instance }} expires within 2 days, or has expired: renew it"
      - alert: QuartetBudgetLow
        expr: max by (kind) (gateway_budget_used_ratio) >= 0.8
        labels: {severity: ticket}
        annotations:
          summary: "A {{ $labels.kind }} of the gateway has spent 80 % of its budget: /gateway/keys says which"
      - alert: QuartetBudgetUsedUp
        expr: max by (kind) (delta(gateway_budgets_used_up[1h])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A {{ $labels.kind }} of the gateway has used up its budget: /gateway/keys says which"
      - alert: QuartetPromiseBroken
        expr: >-
          increase(frontrow_oversold_total[10m]) > 0 or increase(frontrow_audits_broken_total[10m]) > 0
          or increase(raft_violations_total[10m]) > 0 or increase(raft_lost_total[10m]) > 0
          or increase(liveboard_checks_failed_total[10m]) > 0
        labels: {severity: page}
        annotations:
          summary: "A promise is broken on {{ $labels.instance }}: keep the data folder and the log, they are the evidence"
