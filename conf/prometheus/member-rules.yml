# Alerts of the member service (docs/member-service/metrics.md). Load rules.yml too: it provides the runbooks' address.
# member-rules_test.yml tests each alert:
#   promtool test rules member-rules_test.yml
groups:
  - name: member-service
    rules:
      - record: member:runbook:info
        expr: label_replace(arbiter:runbook:info, "url", "$1/member-service/metrics.$2", "url", "(.+)/how-to/troubleshooting[.](.+)")
      - alert: MemberServiceInstanceDown
        expr: up{job=~"member-serve|member-consume|member-nginx"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} at {{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape the process. Check its journal; exit code 2 means invalid settings or an unexpected schema."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceinstancedown'
      - alert: MemberServiceInstanceNotReady
        expr: member_ready == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Instance {{ $labels.instance }} is not ready"
          description: "The instance cannot use any database group. 'GET /readyz' gives the reason; check its network, DNS and credentials."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceinstancenotready'
      - alert: MemberServiceErrorRateHigh
        expr: sum(rate(member_request_duration_seconds_count{status=~"5..", route!="GET readyz/1"}[2m])) / sum(rate(member_request_duration_seconds_count{route=~".* (members|accounts)/.*", status!~"401|429"}[2m])) > 0.01
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "More than 1 % of the member service's requests fail"
          description: "A dependency is unavailable or overloaded. The service's log names it; run 'hactl status'."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceerrorratehigh'
      - alert: MemberServiceCallerRateLimited
        expr: sum by (caller, rule) (rate(member_rate_limited_total[2m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.rule }} limit rejects requests of {{ $labels.caller }}"
          description: "Run 'member traffic'. Then fix the caller, or raise the limit and reload the service."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicecallerratelimited'
      - alert: MemberServiceCrossCentreLimitReached
        expr: avg_over_time(nginx_cross_centre_limit_reached[2m]) > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Traffic from other data centres has reached the limit of {{ $labels.instance }}"
          description: "If the other centre's service is down, raise the rate in nginx. Otherwise find the clients that do not use their own centre."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicecrosscentrelimitreached'
      - alert: MemberServiceReloadFailed
        expr: member_config_last_reload_successful == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Instance {{ $labels.instance }} rejected its changed settings"
          description: "The previous rules stay in effect, but a restart would fail. Run 'member check', fix the file and reload again."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicereloadfailed'
      - alert: MemberServiceBreakerOpen
        expr: max by (kind, name) (member_breaker_open == 1 and rate(member_breaker_rejected_calls_total[2m]) > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The circuit breaker of {{ $labels.kind }} {{ $labels.name }} is open and rejects calls"
          description: "The dependency fails or is slow. Reads use the next source, and changes wait in the outbox. Run 'hactl status' and check the dependency's load."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicebreakeropen'
      - alert: MemberServiceReadsDegraded
        expr: sum(rate(member_degraded_reads_total[2m])) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Reads exceed the normal staleness bound"
          description: "A group is down or slow. Its reads fail once the data is older than 'reads.outage-staleness-millis'. Run 'hactl status'."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicereadsdegraded'
      - alert: MemberServiceCacheHitRateLow
        expr: sum by (instance) (rate(member_reads_total{source!="cache"}[5m])) / (sum by (instance) (rate(member_reads_total[5m])) > 10) > 0.5 and on (instance) member_breaker_open{kind="cache"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cache answers less than half of the reads of {{ $labels.instance }}"
          description: "The databases take the other reads. Check the cache's memory and evictions, and whether callers demand the primary."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicecachehitratelow'
      - alert: MemberServiceRemoteReadsHigh
        expr: sum by (instance) (rate(member_remote_reads_total[5m])) / (sum by (instance) (rate(member_reads_total[5m])) > 10) > 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "More than 20 % of the reads of {{ $labels.instance }} go to another data centre"
          description: "Check the local cache and replicas, the traffic classes, and 'reads.local-networks'."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceremotereadshigh'
      - alert: MemberServiceCacheStale
        expr: min by (store) (member_cache_staleness_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.store }} is stale for at least one shard"
          description: "Redis is unreachable or rejects writes, or a group is down. Run 'hactl status' and check the cache's memory."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicecachestale'
      - alert: MemberServiceOutboxLarge
        expr: max by (sink) (member_outbox_entries) > 50000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 50,000 changes wait for {{ $labels.sink }}"
          description: "The outbox uses disk space on the shards until the sink catches up. This is expected while a migration copies members."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceoutboxlarge'
      - alert: MemberServiceOutboxDelayed
        expr: max by (sink) (member_outbox_oldest_age_seconds) > 120
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A change has waited more than 2 minutes for {{ $labels.sink }}"
          description: "The sink is down or too slow; the service's log gives the error. Delivery resumes automatically."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceoutboxdelayed'
      - alert: MemberServiceConsumerLagHigh
        expr: max by (store, stream) (member_consumer_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.store }} is more than a minute behind {{ $labels.stream }}"
          description: "The store or the stream's brokers are down or too slow. Check the consumer's log."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceconsumerlaghigh'
      - alert: MemberServiceBackfillPending
        expr: min by (store) (member_backfill_pending_shards) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.store }} has been incomplete for 30 minutes"
          description: "A new or emptied store is filled from the shards. If the number of pending shards does not fall, check the store and the groups."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicebackfillpending'
      - alert: MemberServiceDuplicateBinding
        expr: max(member_audit_findings{kind="duplicate-binding"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "An account is bound to two members"
          description: "The audit has locked the account, so its user cannot log in. Run 'member audit', then 'member repair'."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceduplicatebinding'
      - alert: MemberServiceAuditFindings
        expr: max by (kind) (member_audit_findings{kind!="duplicate-binding"}) > 0
        for: 1m
        labels: {severity: info}
        annotations:
          summary: "The audit has findings of kind {{ $labels.kind }}"
          description: "Run 'member audit' to list them."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceauditfindings'
      - alert: MemberServiceAuditOverdue
        expr: max(member_audit_overdue_shards) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Some shards have had no complete audit for two intervals"
          description: "A group is unavailable, or the audit is throttled too much for the amount of data. Check the service's log."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberserviceauditoverdue'
      - alert: MemberServiceMigrationWritesStopped
        expr: member_migration_state_confirmed == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Instance {{ $labels.instance }} has stopped writes during a migration"
          description: "The instance cannot confirm the migration's state: the first group is unreachable, or 'member schema' has not run. Run 'member migrate status'."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicemigrationwritesstopped'
      - alert: MemberServiceMigrationMirrorFailing
        expr: sum(rate(member_migration_mirror_failures_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Dual writes keep failing during a migration"
          description: "The changes are retried. The service's log gives the error, and 'member migrate status' the backlog."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicemigrationmirrorfailing'
      - alert: MemberServiceMigrationMismatch
        expr: sum(increase(member_migration_comparisons_total{result="different"}[15m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The shards and the legacy database returned different data"
          description: "Do not cut over. Run 'member migrate status' and check the service's log."
          runbook_url: '{{ range query "member:runbook:info" }}{{ .Labels.url }}{{ end }}#memberservicemigrationmismatch'
