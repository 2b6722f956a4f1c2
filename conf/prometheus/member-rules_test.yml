# Tests each alert of member-rules.yml with series that fire it and series that do not: promtool test rules member-rules_test.yml
rule_files: [rules.yml, member-rules.yml]
evaluation_interval: 1m
tests:
  - name: MemberServiceInstanceDown fires
    interval: 1m
    input_series:
      - &master {series: 'up{job="ha-master", instance="m1:7301"}', values: '1x40'}
      - {series: 'up{job="member-serve", instance="a"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceInstanceDown
        exp_alerts:
          - exp_labels: {job: "member-serve", instance: "a", severity: "warning"}
            exp_annotations:
              summary: "member-serve at a is unreachable"
              description: "Prometheus cannot scrape the process. Check its journal; exit code 2 means invalid settings or an unexpected schema."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceinstancedown"
  - name: MemberServiceInstanceDown is quiet
    interval: 1m
    input_series:
      - {series: 'up{job="member-serve", instance="a"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceInstanceDown
        exp_alerts: []
  - name: MemberServiceInstanceNotReady fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_ready{instance="a"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceInstanceNotReady
        exp_alerts:
          - exp_labels: {instance: "a", severity: "warning"}
            exp_annotations:
              summary: "Instance a is not ready"
              description: "The instance cannot use any database group. 'GET /readyz' gives the reason; check its network, DNS and credentials."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceinstancenotready"
  - name: MemberServiceInstanceNotReady is quiet
    interval: 1m
    input_series:
      - {series: 'member_ready{instance="a"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceInstanceNotReady
        exp_alerts: []
  - name: MemberServiceErrorRateHigh fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="200"}', values: '0+100x8'}
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="503"}', values: '0+5x8'}
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="429"}', values: '0+9000x8'}
      - {series: 'member_request_duration_seconds_count{route="GET readyz/1", status="503"}', values: '0x8'}
    alert_rule_test:
      - eval_time: 8m
        alertname: MemberServiceErrorRateHigh
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "More than 1 % of the member service's requests fail"
              description: "A dependency is unavailable or overloaded. The service's log names it; run 'hactl status'."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceerrorratehigh"
  - name: MemberServiceErrorRateHigh is quiet
    interval: 1m
    input_series:
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="200"}', values: '0+100x8'}
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="503"}', values: '7x8'}
      - {series: 'member_request_duration_seconds_count{route="GET members/2", status="429"}', values: '0x8'}
      - {series: 'member_request_duration_seconds_count{route="GET readyz/1", status="503"}', values: '0+60x8'}
    alert_rule_test:
      - eval_time: 8m
        alertname: MemberServiceErrorRateHigh
        exp_alerts: []
  - name: MemberServiceCallerRateLimited fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_rate_limited_total{caller="orders", rule="total"}', values: '0+600x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: MemberServiceCallerRateLimited
        exp_alerts:
          - exp_labels: {caller: "orders", rule: "total", severity: "warning"}
            exp_annotations:
              summary: "The total limit rejects requests of orders"
              description: "Run 'member traffic'. Then fix the caller, or raise the limit and reload the service."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicecallerratelimited"
  - name: MemberServiceCallerRateLimited is quiet
    interval: 1m
    input_series:
      - {series: 'member_rate_limited_total{caller="orders", rule="total"}', values: '0+6x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: MemberServiceCallerRateLimited
        exp_alerts: []
  - name: MemberServiceCrossCentreLimitReached fires
    interval: 1m
    input_series:
      - *master
      - {series: 'nginx_cross_centre_limit_reached{instance="a"}', values: '1x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceCrossCentreLimitReached
        exp_alerts:
          - exp_labels: {instance: "a", severity: "warning"}
            exp_annotations:
              summary: "Traffic from other data centres has reached the limit of a"
              description: "If the other centre's service is down, raise the rate in nginx. Otherwise find the clients that do not use their own centre."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicecrosscentrelimitreached"
  - name: MemberServiceCrossCentreLimitReached is quiet
    interval: 1m
    input_series:
      - {series: 'nginx_cross_centre_limit_reached{instance="a"}', values: '0x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceCrossCentreLimitReached
        exp_alerts: []
  - name: MemberServiceReloadFailed fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_config_last_reload_successful{instance="a"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceReloadFailed
        exp_alerts:
          - exp_labels: {instance: "a", severity: "warning"}
            exp_annotations:
              summary: "Instance a rejected its changed settings"
              description: "The previous rules stay in effect, but a restart would fail. Run 'member check', fix the file and reload again."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicereloadfailed"
  - name: MemberServiceReloadFailed is quiet
    interval: 1m
    input_series:
      - {series: 'member_config_last_reload_successful{instance="a"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceReloadFailed
        exp_alerts: []
  - name: MemberServiceBreakerOpen fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_breaker_open{kind="group", name="a"}', values: '1x7'}
      - {series: 'member_breaker_rejected_calls_total{kind="group", name="a"}', values: '0+5x7'}
      - {series: 'member_breaker_open{kind="search", name="idle"}', values: '1x7'}
      - {series: 'member_breaker_rejected_calls_total{kind="search", name="idle"}', values: '5x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceBreakerOpen
        exp_alerts:
          - exp_labels: {kind: "group", name: "a", severity: "warning"}
            exp_annotations:
              summary: "The circuit breaker of group a is open and rejects calls"
              description: "The dependency fails or is slow. Reads use the next source, and changes wait in the outbox. Run 'hactl status' and check the dependency's load."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicebreakeropen"
  - name: MemberServiceBreakerOpen is quiet
    interval: 1m
    input_series:
      - {series: 'member_breaker_open{kind="group", name="a"}', values: '0x7'}
      - {series: 'member_breaker_rejected_calls_total{kind="group", name="a"}', values: '0+5x7'}
      - {series: 'member_breaker_open{kind="search", name="idle"}', values: '1x7'}
      - {series: 'member_breaker_rejected_calls_total{kind="search", name="idle"}', values: '5x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceBreakerOpen
        exp_alerts: []
  - name: MemberServiceReadsDegraded fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_degraded_reads_total{by="id"}', values: '0+5x8'}
    alert_rule_test:
      - eval_time: 8m
        alertname: MemberServiceReadsDegraded
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "Reads exceed the normal staleness bound"
              description: "A group is down or slow. Its reads fail once the data is older than 'reads.outage-staleness-millis'. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicereadsdegraded"
  - name: MemberServiceReadsDegraded is quiet
    interval: 1m
    input_series:
      - {series: 'member_degraded_reads_total{by="id"}', values: '5x8'}
    alert_rule_test:
      - eval_time: 8m
        alertname: MemberServiceReadsDegraded
        exp_alerts: []
  - name: MemberServiceCacheHitRateLow fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_reads_total{instance="a", source="cache"}', values: '0+600x20'}
      - {series: 'member_reads_total{instance="a", source="shard"}', values: '0+900x20'}
      - {series: 'member_reads_total{instance="no-cache", source="shard"}', values: '0+900x20'}
      - {series: 'member_breaker_open{instance="a", kind="cache"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: MemberServiceCacheHitRateLow
        exp_alerts:
          - exp_labels: {instance: "a", severity: "warning"}
            exp_annotations:
              summary: "The cache answers less than half of the reads of a"
              description: "The databases take the other reads. Check the cache's memory and evictions, and whether callers demand the primary."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicecachehitratelow"
  - name: MemberServiceCacheHitRateLow is quiet
    interval: 1m
    input_series:
      - {series: 'member_reads_total{instance="a", source="cache"}', values: '0+9000x20'}
      - {series: 'member_reads_total{instance="a", source="shard"}', values: '0+900x20'}
      - {series: 'member_reads_total{instance="no-cache", source="shard"}', values: '0+900x20'}
      - {series: 'member_breaker_open{instance="a", kind="cache"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: MemberServiceCacheHitRateLow
        exp_alerts: []
  - name: MemberServiceRemoteReadsHigh fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_reads_total{instance="a"}', values: '0+900x20'}
      - {series: 'member_remote_reads_total{instance="a"}', values: '0+450x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: MemberServiceRemoteReadsHigh
        exp_alerts:
          - exp_labels: {instance: "a", severity: "warning"}
            exp_annotations:
              summary: "More than 20 % of the reads of a go to another data centre"
              description: "Check the local cache and replicas, the traffic classes, and 'reads.local-networks'."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceremotereadshigh"
  - name: MemberServiceRemoteReadsHigh is quiet
    interval: 1m
    input_series:
      - {series: 'member_reads_total{instance="a"}', values: '0+900x20'}
      - {series: 'member_remote_reads_total{instance="a"}', values: '0+9x20'}
    alert_rule_test:
      - eval_time: 20m
        alertname: MemberServiceRemoteReadsHigh
        exp_alerts: []
  - name: MemberServiceCacheStale fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_cache_staleness_seconds{store="cache-north"}', values: '90x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceCacheStale
        exp_alerts:
          - exp_labels: {store: "cache-north", severity: "warning"}
            exp_annotations:
              summary: "cache-north is stale for at least one shard"
              description: "Redis is unreachable or rejects writes, or a group is down. Run 'hactl status' and check the cache's memory."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicecachestale"
  - name: MemberServiceCacheStale is quiet
    interval: 1m
    input_series:
      - {series: 'member_cache_staleness_seconds{store="cache-north"}', values: '2x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceCacheStale
        exp_alerts: []
  - name: MemberServiceOutboxLarge fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_outbox_entries{sink="stream"}', values: '90000x15'}
    alert_rule_test:
      - eval_time: 15m
        alertname: MemberServiceOutboxLarge
        exp_alerts:
          - exp_labels: {sink: "stream", severity: "warning"}
            exp_annotations:
              summary: "More than 50,000 changes wait for stream"
              description: "The outbox uses disk space on the shards until the sink catches up. This is expected while a migration copies members."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceoutboxlarge"
  - name: MemberServiceOutboxLarge is quiet
    interval: 1m
    input_series:
      - {series: 'member_outbox_entries{sink="stream"}', values: '100x15'}
    alert_rule_test:
      - eval_time: 15m
        alertname: MemberServiceOutboxLarge
        exp_alerts: []
  - name: MemberServiceOutboxDelayed fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_outbox_oldest_age_seconds{sink="stream"}', values: '0+60x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceOutboxDelayed
        exp_alerts:
          - exp_labels: {sink: "stream", severity: "warning"}
            exp_annotations:
              summary: "A change has waited more than 2 minutes for stream"
              description: "The sink is down or too slow; the service's log gives the error. Delivery resumes automatically."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceoutboxdelayed"
  - name: MemberServiceOutboxDelayed is quiet
    interval: 1m
    input_series:
      - {series: 'member_outbox_oldest_age_seconds{sink="stream"}', values: '15x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceOutboxDelayed
        exp_alerts: []
  - name: MemberServiceConsumerLagHigh fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_consumer_lag_seconds{store="search-north", stream="stream"}', values: '0+60x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceConsumerLagHigh
        exp_alerts:
          - exp_labels: {store: "search-north", stream: "stream", severity: "warning"}
            exp_annotations:
              summary: "search-north is more than a minute behind stream"
              description: "The store or the stream's brokers are down or too slow. Check the consumer's log."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceconsumerlaghigh"
  - name: MemberServiceConsumerLagHigh is quiet
    interval: 1m
    input_series:
      - {series: 'member_consumer_lag_seconds{store="search-north", stream="stream"}', values: '1x7'}
    alert_rule_test:
      - eval_time: 7m
        alertname: MemberServiceConsumerLagHigh
        exp_alerts: []
  - name: MemberServiceBackfillPending fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_backfill_pending_shards{store="search-north"}', values: '3x35'}
    alert_rule_test:
      - eval_time: 35m
        alertname: MemberServiceBackfillPending
        exp_alerts:
          - exp_labels: {store: "search-north", severity: "warning"}
            exp_annotations:
              summary: "search-north has been incomplete for 30 minutes"
              description: "A new or emptied store is filled from the shards. If the number of pending shards does not fall, check the store and the groups."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicebackfillpending"
  - name: MemberServiceBackfillPending is quiet
    interval: 1m
    input_series:
      - {series: 'member_backfill_pending_shards{store="search-north"}', values: '0x35'}
    alert_rule_test:
      - eval_time: 35m
        alertname: MemberServiceBackfillPending
        exp_alerts: []
  - name: MemberServiceDuplicateBinding fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_audit_findings{kind="duplicate-binding"}', values: '1x6'}
      - {series: 'member_audit_findings{kind="too-many-accounts"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceDuplicateBinding
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "An account is bound to two members"
              description: "The audit has locked the account, so its user cannot log in. Run 'member audit', then 'member repair'."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceduplicatebinding"
  - name: MemberServiceDuplicateBinding is quiet
    interval: 1m
    input_series:
      - {series: 'member_audit_findings{kind="duplicate-binding"}', values: '0x6'}
      - {series: 'member_audit_findings{kind="too-many-accounts"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceDuplicateBinding
        exp_alerts: []
  - name: MemberServiceAuditFindings fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_audit_findings{kind="duplicate-binding"}', values: '1x6'}
      - {series: 'member_audit_findings{kind="too-many-accounts"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceAuditFindings
        exp_alerts:
          - exp_labels: {kind: "too-many-accounts", severity: "info"}
            exp_annotations:
              summary: "The audit has findings of kind too-many-accounts"
              description: "Run 'member audit' to list them."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceauditfindings"
  - name: MemberServiceAuditFindings is quiet
    interval: 1m
    input_series:
      - {series: 'member_audit_findings{kind="duplicate-binding"}', values: '1x6'}
      - {series: 'member_audit_findings{kind="too-many-accounts"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceAuditFindings
        exp_alerts: []
  - name: MemberServiceAuditOverdue fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_audit_overdue_shards', values: '2x35'}
    alert_rule_test:
      - eval_time: 35m
        alertname: MemberServiceAuditOverdue
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "Some shards have had no complete audit for two intervals"
              description: "A group is unavailable, or the audit is throttled too much for the amount of data. Check the service's log."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberserviceauditoverdue"
  - name: MemberServiceAuditOverdue is quiet
    interval: 1m
    input_series:
      - {series: 'member_audit_overdue_shards', values: '0x35'}
    alert_rule_test:
      - eval_time: 35m
        alertname: MemberServiceAuditOverdue
        exp_alerts: []
  - name: MemberServiceMigrationWritesStopped fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_migration_state_confirmed{instance="a"}', values: '0x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceMigrationWritesStopped
        exp_alerts:
          - exp_labels: {instance: "a", severity: "critical"}
            exp_annotations:
              summary: "Instance a has stopped writes during a migration"
              description: "The instance cannot confirm the migration's state: the first group is unreachable, or 'member schema' has not run. Run 'member migrate status'."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicemigrationwritesstopped"
  - name: MemberServiceMigrationWritesStopped is quiet
    interval: 1m
    input_series:
      - {series: 'member_migration_state_confirmed{instance="a"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceMigrationWritesStopped
        exp_alerts: []
  - name: MemberServiceMigrationMirrorFailing fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_migration_mirror_failures_total', values: '0+5x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: MemberServiceMigrationMirrorFailing
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "Dual writes keep failing during a migration"
              description: "The changes are retried. The service's log gives the error, and 'member migrate status' the backlog."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicemigrationmirrorfailing"
  - name: MemberServiceMigrationMirrorFailing is quiet
    interval: 1m
    input_series:
      - {series: 'member_migration_mirror_failures_total', values: '5x10'}
    alert_rule_test:
      - eval_time: 10m
        alertname: MemberServiceMigrationMirrorFailing
        exp_alerts: []
  - name: MemberServiceMigrationMismatch fires
    interval: 1m
    input_series:
      - *master
      - {series: 'member_migration_comparisons_total{result="different"}', values: '0 0 1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceMigrationMismatch
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "The shards and the legacy database returned different data"
              description: "Do not cut over. Run 'member migrate status' and check the service's log."
              runbook_url: "http://m1:7301/docs/member-service/metrics.md#memberservicemigrationmismatch"
  - name: MemberServiceMigrationMismatch is quiet
    interval: 1m
    input_series:
      - {series: 'member_migration_comparisons_total{result="different"}', values: '1x6'}
    alert_rule_test:
      - eval_time: 6m
        alertname: MemberServiceMigrationMismatch
        exp_alerts: []
