# Alerts on the metrics in docs/reference/metrics.md. They expect the jobs ha-master and ha-agent of prometheus.yml in this directory.
# Each runbook_url links to an entry of docs/how-to/troubleshooting.md or docs/reference/problem-codes.md.
# rules_test.yml tests each alert, and faults_test.yml whole faults:
#   promtool test rules rules_test.yml faults_test.yml
# The severity critical pages, and means that a person must act now. Lost redundancy is a warning.
groups:
  - name: ha-arbiter
    rules:
      # One series, whose label 'url' is the troubleshooting page on a master that is up. Masters that export a certificate metric use HTTPS.
      # To link to another copy of the page, replace the expression with:
      #   label_replace(vector(1), "url", "https://docs.example/docs/how-to/troubleshooting.html", "", "")
      - record: arbiter:runbook:info
        expr: |
          max by (url) (
            label_replace(topk(1, ha_certificate_expiry_timestamp_seconds{job="ha-master"}), "url", "https://$1/docs/how-to/troubleshooting.md", "instance", "(.+)")
            or on ()
            label_replace(topk(1, up{job="ha-master"}), "url", "http://$1/docs/how-to/troubleshooting.md", "instance", "(.+)")
          ) * 0 + 1
      # The page of problem codes in the same copy of the documentation.
      - record: arbiter:problem_codes:info
        expr: label_replace(arbiter:runbook:info, "url", "$1/reference/problem-codes.$2", "url", "(.+)/how-to/troubleshooting[.](.+)")
      - alert: ArbiterNotMonitored
        expr: absent(up{job="ha-master"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus knows no master"
          description: "No master is discovered, so no other alert can fire. Check the masters, and Prometheus' log for a rejected token or certificate."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#no-master-is-reachable'
      - alert: ArbiterMasterDown
        expr: up{job="ha-master"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape this master. Failover works as long as a majority of the masters is up. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#master_unreachable'
      - alert: ArbiterAgentDown
        expr: up{job="ha-agent"} == 0 unless on (instance) (last_over_time(ha_server_writable[1d]) and on (group, member) ha_member_downtime == 1)
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape this agent. Its server may still be running, but a primary cannot renew its lease without its agent. Check the ha-agent journal on that host."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#agent_unreachable'
      - alert: ArbiterMembersUnreachable
        expr: max(ha_members_unreachable) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} member(s) are unreachable"
          description: "The leader receives no heartbeats from their agents, which are down or partitioned from it. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#agent_unreachable'
      - alert: ArbiterSiteDown
        expr: max by (site) (ha_member_up) == 0 and count by (site) (max by (site, group, member) (ha_member_up) unless on (group, member) ha_member_downtime == 1) > 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.site }} is down"
          description: "All its members are down or unreachable. A group that cannot write has its own alert. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#a-site-is-down'
      - alert: ArbiterSwitchStuck
        expr: max(ha_groups{state="switching"}) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A failover or switchover is stuck"
          description: "{{ $value }} group(s) are switching, and switches have been in progress for over three minutes. Run 'hactl status', then 'hactl why GROUP'."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#no-writable-primary'
      - alert: ArbiterGroupSwitched
        expr: max by (group) (changes(ha_group_epoch[5m])) > 0
        labels: {severity: info}
        annotations:
          summary: "Group {{ $labels.group }} had a failover or switchover"
          description: "Its epoch increased in the last 5 minutes, because of a failover, a switchover or a manual promotion. Run 'hactl log {{ $labels.group }}' for the reason."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#a-group-was-switched'
      - alert: ArbiterGroupFlapping
        expr: max by (group) (changes(ha_group_epoch[15m])) > 2
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is flapping"
          description: "It had {{ $value }} failovers or switchovers in the last 15 minutes. Run 'hactl log {{ $labels.group }}'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#failover_cooldown'
      - alert: ArbiterCannotFailOver
        expr: max by (group) (ha_group_candidates) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} has no failover candidate"
          description: "No electable replica is reachable, running and has complete data. If the primary fails now, it cannot be replaced. Run 'hactl why {{ $labels.group }}'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#no_eligible_candidate'
      - alert: ArbiterGroupNotAdopted
        expr: max(ha_groups{state="not-adopted"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} group(s) are not adopted"
          description: "A group has no automatic failover until it is adopted. Run 'hactl status', then 'hactl why GROUP'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#group_not_adopted'
      - alert: ArbiterMassFailure
        expr: max(ha_mass_failure_suspected) == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Many primaries became unreachable at once"
          description: "Either a site is down or the leader is partitioned. The leader checks with the other masters before it starts failovers. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#mass_failure_suspected'
      - alert: ArbiterSwitchesQueued
        expr: max(ha_switches_queued) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} group(s) are queued for failover"
          description: "The limit on concurrent failovers is reached, so groups fail over in order of priority. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#switches_queued'
      - alert: ArbiterMemberDown
        expr: max by (group, member, site) (ha_member_up) == 0 unless on (group, member) ha_member_downtime == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} of {{ $labels.group }} is down"
          description: "Its server does not respond to its agent, or the agent is unreachable. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#server_down'
      - alert: ArbiterServerUnhealthy
        expr: max by (group, member, state) (ha_server_state{state=~"hung|blocked|inaccessible|unknown"}) == 1 unless on (group, member) ha_member_downtime == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Server {{ $labels.member }} of {{ $labels.group }} is unhealthy ({{ $labels.state }})"
          description: "A hung server does not respond, and may have a hung disk. A blocked server executes no writes, and may have a full disk. An inaccessible one has no connection left for its agent. The state is unknown if the agent cannot probe the server. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#the-disk-is-full-or-hangs'
      - alert: ArbiterReplicationStopped
        expr: ha_replication_receiving == 0 and on (group, member) ha_server_writable == 0 and on (group, member) ha_server_state{state="running"} == 1 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replication has stopped on {{ $labels.member }} of {{ $labels.group }}"
          description: "The server is running and read-only, but receives nothing from a source. Run 'hactl why {{ $labels.group }}'."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#replication_receiver_stopped'
      - alert: ArbiterReplicationLagHigh
        expr: ha_replication_lag_seconds > 30 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.member }} of {{ $labels.group }} lags by {{ $value }} s"
          description: "A replica must apply its backlog before it is promoted, so lag prolongs a failover. Check its load and its long-running transactions."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#replication_lag_high'
      - alert: ArbiterAgentProblems
        expr: max by (group, member, code) ((ha_agent_problems{severity="warning"} unless on (group, code) ha_problems{severity="acknowledged"}) or ha_agent_problems{severity="critical"}) > 0 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.member }} of {{ $labels.group }} reports {{ $labels.code }}"
          description: "Run 'hactl status' for the message and 'hactl explain {{ $labels.code }}' for the fix."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#{{ $labels.code | toLower }}'
      # With these problems, clients lose data or service now. This alert and the next yield to the exact condition of ArbiterGroupWithoutPrimary.
      - alert: ArbiterCriticalProblem
        expr: max by (group, code) (ha_problems{severity="critical", code=~"SPLIT_BRAIN|PRIMARY_ROLLED_BACK|MEMBER_ADDRESS_CHANGED|HOOK_FAILED|ENDPOINT_NO_LEADER"}) > 0 unless on (group) (max by (group) (ha_group_writable or (ha_server_serves_writes and on (group, member) ha_group_primary)) or max by (group) (ha_server_serves_writes)) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Critical problem {{ $labels.code }}{{ if $labels.group }} in {{ $labels.group }}{{ end }}"
          description: "Run 'hactl status' for the message and 'hactl explain {{ $labels.code }}' for the fix."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#{{ $labels.code | toLower }}'
      # The other critical problems of hactl status. FAILOVER_PAUSED is deliberate, and the other excluded codes have their own alerts.
      - alert: ArbiterAtRisk
        expr: max by (group, code) (ha_problems{severity="critical", code!~"SPLIT_BRAIN|PRIMARY_ROLLED_BACK|MEMBER_ADDRESS_CHANGED|HOOK_FAILED|ENDPOINT_NO_LEADER|FAILOVER_PAUSED|GROUP_NOT_ADOPTED|MASS_FAILURE_SUSPECTED|NO_LEADER|TOO_FEW_REPLICAS|NO_ELIGIBLE_CANDIDATE|SEMI_SYNC_NOT_ACTIVE"}) > 0 unless on (group) (max by (group) (ha_group_writable or (ha_server_serves_writes and on (group, member) ha_group_primary)) or max by (group) (ha_server_serves_writes)) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.code }}{{ if $labels.group }} in {{ $labels.group }}{{ end }} would make another failure worse"
          description: "Run 'hactl status' for the message and 'hactl explain {{ $labels.code }}' for the fix."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#{{ $labels.code | toLower }}'
      - alert: ArbiterCannotSurviveSite
        expr: max by (group) (ha_problems{severity="warning", code=~"SITE_LOSS_NOT_SURVIVED|WRITES_IN_ONE_SITE"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} would not survive the loss of a site"
          description: "Its policy says that it must. Run 'hactl why {{ $labels.group }}' for the site and the cause."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#site_loss_not_survived'
      - alert: ArbiterAgentDisconnected
        expr: ha_agent_masters_connected < 2
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} is connected to {{ $value }} master(s)"
          description: "It should be connected to at least two. If it reaches no master, its server is fenced when its lease expires, unless the other agents of the group renew the lease."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#partial-network-partition'
      - alert: ArbiterHeartbeatsRejected
        expr: increase(ha_heartbeats_rejected_total[1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} is rejecting heartbeats"
          description: "Two agents use the same member name, or a member's address has changed. 'hactl status' names the member."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#duplicate_agent'
      - alert: ArbiterHeartbeatsDropped
        expr: increase(ha_heartbeats_dropped_total[1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} is dropping heartbeats"
          description: "It cannot process them fast enough, because its host is undersized or overloaded."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#overloaded-master'
      - alert: ArbiterAuditFailing
        expr: ha_audit_failing == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} cannot write its audit log"
          description: "The disk is full, or the file's permissions are wrong. The newest entries are retained, and written once the file is writable again. 'hactl status' names the file."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#audit_log_unwritable'
      - alert: ArbiterBackupFailing
        expr: max by (code) (ha_problems{severity!="acknowledged", code=~"BACKUP_FAILED|BACKUP_OVERDUE"}) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A master has missed its scheduled backup"
          description: "'hactl status' names the master and the cause."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#backup_failed'
      - alert: ArbiterReportFailing
        expr: max(ha_problems{severity!="acknowledged", code="REPORT_DELIVERY_FAILED"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A scheduled report is not delivered"
          description: "'hactl status' names the server and its error. The leader keeps retrying."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#report_delivery_failed'
      - alert: ArbiterSettingsNotApplied
        expr: max(ha_problems{severity!="acknowledged", code="SETTINGS_NOT_APPLIED"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A master cannot use a shared setting"
          description: "It may lack a DNS key or a hook, which the next switch needs. 'hactl status' names the master and the setting."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#settings_not_applied'
      - alert: ArbiterDnsPending
        expr: max by (group) (ha_dns_pending) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "DNS records of {{ $labels.group }} are not up to date"
          description: "A DNS server returns outdated records, or none responds, so clients may not find the primary. 'hactl dns' names the server."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#dns_pending'
      - alert: ArbiterDnsServerBehind
        expr: max by (server) (ha_dns_server_groups_behind) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "DNS server {{ $labels.server }} is out of date"
          description: "It returns stale records for {{ $value }} group(s), or does not respond. 'hactl dns' lists the groups."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#dns_pending'
      - alert: ArbiterDnsMasterBehind
        expr: max by (zone) (ha_dns_serial) - min by (zone) (ha_dns_serial) > 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A master serves stale records for {{ $labels.zone }}"
          description: "Its embedded DNS server is {{ $value }} log entries behind the other masters."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#the-embedded-dns-server-returns-servfail'
      - alert: ArbiterDnsServfail
        expr: sum by (instance) (increase(ha_dns_responses_total{rcode="SERVFAIL"}[1m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The embedded DNS server of master {{ $labels.instance }} returns SERVFAIL"
          description: "The master has not caught up with the Raft log since it started."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#the-embedded-dns-server-returns-servfail'
      - alert: ArbiterEndpointUnhealthy
        expr: max by (group, endpoint) (ha_endpoint_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Endpoint {{ $labels.endpoint }} of {{ $labels.group }} is unhealthy"
          description: "Run 'hactl endpoint show {{ $labels.group }}' for the reason."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#endpoint_unhealthy'
      - alert: ArbiterNoHealthyEndpoint
        expr: max by (group) (ha_endpoint_healthy) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Endpoint group {{ $labels.group }} has no healthy endpoint"
          description: "DNS keeps returning the endpoints that served last. Run 'hactl endpoint show {{ $labels.group }}' for the reason."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#endpoint_unhealthy'
      - alert: ArbiterEndpointShareLimited
        expr: max by (group) (ha_endpoint_group_share_limited) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The healthy endpoints of {{ $labels.group }} have too little capacity"
          description: "Some clients are sent to other endpoints than usual, or the remaining endpoints are overloaded. Run 'hactl endpoint show {{ $labels.group }}' for the traffic shares."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#endpoint_capacity_exceeded'
      - alert: ArbiterCertificateExpiring
        expr: ha_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless ha_certificate_expiry_timestamp_seconds - time() > ha_certificate_lifetime_seconds / 4
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#rejected-or-expiring-certificate'
      - alert: ArbiterCertificateAboutToExpire
        expr: ha_certificate_expiry_timestamp_seconds - time() < 86400 unless ha_certificate_expiry_timestamp_seconds - time() > ha_certificate_lifetime_seconds / 8
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#rejected-or-expiring-certificate'
      - alert: ArbiterCertificateFilesUnusable
        expr: ha_certificate_files_unusable == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot load its changed TLS files"
          description: "It keeps using the files that it loaded before. Its log has the reason."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#rejected-or-expiring-certificate'
      - alert: ArbiterRequestsRejected
        expr: sum by (instance, port, reason) (increase(ha_requests_rejected_total[5m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting requests on its {{ $labels.port }} port ({{ $labels.reason }})"
          description: "A client has an invalid certificate, exceeds a limit, or is not authorized. The log of that process lists the client addresses."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#rejected-or-expiring-certificate'
  # An outage pages within 28 s: up to 8 s for a scrape and its timeout, 1 s for this interval, 12 s here, and 7 s of group_wait in
  # alertmanager.yml. A failover is over before that.
  - name: ha-arbiter-outages
    interval: 1s
    rules:
      # A dead leader's last sample overlaps with its successor's first, so two leaders are no fault.
      - alert: ArbiterNoLeader
        expr: max by (cluster) (ha_master_leader or 0 * up{job="ha-master"}) == 0
        for: 12s
        labels: {severity: critical}
        annotations:
          summary: "The arbiter cluster has no leader"
          description: "Without a leader there is no failover or switchover. Primaries stay writable while their replicas' agents renew their leases. Run 'hactl status'."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#no-master-is-reachable'
      # The agents' view covers the time without a leader, and the leader's covers agents that Prometheus cannot reach.
      # While there is a leader, only the primary's agent counts, so that a compromised replica cannot silence this alert.
      - alert: ArbiterGroupWithoutPrimary
        expr: (max by (group) (ha_group_writable or (ha_server_serves_writes and on (group, member) ha_group_primary)) or max by (group) (ha_server_serves_writes)) == 0
        for: 12s
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} cannot write"
          description: "It has no primary, or the primary's writes are blocked. Run 'hactl why {{ $labels.group }}'."
          runbook_url: '{{ range query "arbiter:runbook:info" }}{{ .Labels.url }}{{ end }}#no-writable-primary'
      # Each server must be seen writable both before and after the same moment, 10 s ago, which a dead host's last sample cannot show.
      # Only adopted members have ha_server_serves_writes.
      - alert: ArbiterSplitBrain
        expr: count by (group) (max by (group, member) (min_over_time(ha_server_writable[10s]) == 1 and ha_server_writable offset 10s == 1 and ignoring (state) ha_server_state{state="running"} == 1 and ha_server_serves_writes)) > 1
        labels: {severity: critical}
        annotations:
          summary: "Split brain: {{ $value }} servers of {{ $labels.group }} are writable"
          description: "Only the primary may accept writes, or the data diverges. Run 'hactl status' immediately."
          runbook_url: '{{ range query "arbiter:problem_codes:info" }}{{ .Labels.url }}{{ end }}#split_brain'
