# Alerts on the metrics in docs/reference/metrics.md. For causes and remedies, see the entry of docs/how-to/troubleshooting.md that runbook_url
# names, and 'hactl status'. Expects the jobs ha-master and ha-agent of prometheus.yml beside this file. rules_test.yml tests each alert:
#   promtool test rules rules_test.yml
groups:
  - name: ha-arbiter
    rules:
      - alert: ArbiterNoLeader
        expr: (sum(ha_master_leader) or vector(0)) != 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No master leads, or two say so"
          description: "{{ $value }} masters say that they lead (must be 1), so no switch can happen. Primaries go on while their replicas' agents permit it. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#no-master-is-reachable"
      - alert: ArbiterMasterDown
        expr: up{job="ha-master"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} doesn't answer"
          description: "Prometheus can't read its metrics. The other masters go on while they are a majority: with three, one more must not be lost. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#master_unreachable"
      - alert: ArbiterAgentDown
        expr: up{job="ha-agent"} == 0 unless on (instance) (last_over_time(ha_server_writable[1d]) and on (group, member) ha_member_downtime == 1)
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} doesn't answer"
          description: "Prometheus can't read its metrics. An agent's death isn't its server's, but a primary without an agent can't renew its permission. See the journal of ha-agent on its host."
          runbook_url: "docs/how-to/troubleshooting.md#agent_unreachable"
      - alert: ArbiterMembersUnreachable
        expr: max(ha_members_unreachable) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The leader doesn't hear {{ $value }} member(s)"
          description: "Their agents are silent or cut off from the leader. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#agent_unreachable"
      - alert: ArbiterGroupWithoutPrimary
        expr: max by (group) (ha_group_writable) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} has no primary that takes writes"
          description: "The leader hears of no primary of {{ $labels.group }} that is open for writes. Ask 'hactl why {{ $labels.group }}'."
          runbook_url: "docs/how-to/troubleshooting.md#no-writable-primary"
      - alert: ArbiterSwitchStuck
        expr: max(ha_groups{state="switching"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A switch gets nowhere"
          description: "{{ $value }} group(s) have been switching for a minute. Ask 'hactl status', then 'hactl why GROUP'."
          runbook_url: "docs/how-to/troubleshooting.md#no-writable-primary"
      - alert: ArbiterGroupSwitched
        expr: max by (group) (changes(ha_group_epoch[5m])) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.group }} was switched"
          description: "The epoch of {{ $labels.group }} grew within the last 5 minutes: a failover, a switchover or a person's promotion. 'hactl log {{ $labels.group }}' tells why, and on what evidence."
          runbook_url: "docs/how-to/troubleshooting.md#a-group-was-switched"
      - alert: ArbiterGroupFlapping
        expr: max by (group) (changes(ha_group_epoch[15m])) > 2
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.group }} goes to and fro"
          description: "It was switched {{ $value }} times within 15 minutes. See 'hactl log {{ $labels.group }}'."
          runbook_url: "docs/how-to/troubleshooting.md#failover_cooldown"
      - alert: ArbiterCannotFailOver
        expr: max by (group) (ha_group_candidates) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No replica of {{ $labels.group }} could take over"
          description: "No electable replica is heard, runs and has whole data. If the primary is lost now, {{ $labels.group }} stays without one. Ask 'hactl why {{ $labels.group }}'."
          runbook_url: "docs/how-to/troubleshooting.md#no_eligible_candidate"
      - alert: ArbiterGroupNotAdopted
        expr: max(ha_groups{state="not-adopted"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} group(s) aren't adopted"
          description: "Nothing protects a group that isn't adopted. Ask 'hactl status', then 'hactl why GROUP'."
          runbook_url: "docs/how-to/troubleshooting.md#group_not_adopted"
      - alert: ArbiterMassFailure
        expr: max(ha_mass_failure_suspected) == 1
        labels: {severity: critical}
        annotations:
          summary: "Many primaries fell silent at once"
          description: "A site is lost, or the leader is cut off: it asks the other masters before it acts. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#mass_failure_suspected"
      - alert: ArbiterSwitchesQueued
        expr: max(ha_switches_queued) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} group(s) wait for their turn to switch"
          description: "So many primaries are lost that groups switch in turn, by priority. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#switches_queued"
      - alert: ArbiterSplitBrain
        expr: sum by (group) (ha_server_writable) > 1
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} servers of {{ $labels.group }} take writes"
          description: "Only one may. Ask 'hactl status' at once."
          runbook_url: "docs/how-to/troubleshooting.md#split_brain"
      - alert: ArbiterMemberDown
        expr: max by (group, member) (ha_member_up) == 0 unless on (group, member) ha_member_downtime == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.group }} is down"
          description: "Its server doesn't answer its agent, or its agent isn't heard. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#server_down"
      - alert: ArbiterServerUnhealthy
        expr: max by (group, member, state) (ha_server_state{state=~"hung|rejecting|unknown"}) == 1 unless on (group, member) ha_member_downtime == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.group }} is {{ $labels.state }}"
          description: "hung: it doesn't answer, its disk may hang. rejecting: it turns clients or writes away, its disk may be full. unknown: its agent can't tell. Ask 'hactl status'."
          runbook_url: "docs/how-to/troubleshooting.md#the-disk-is-full-or-hangs"
      - alert: ArbiterReplicationStopped
        expr: ha_replication_receiving == 0 and on (group, member) ha_server_writable == 0 and on (group, member) ha_server_state{state="running"} == 1 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.group }} receives nothing"
          description: "It runs, takes no writes, and has no input from a source. Ask 'hactl why {{ $labels.group }}'."
          runbook_url: "docs/how-to/troubleshooting.md#replication_receiver_stopped"
      - alert: ArbiterReplicationLagHigh
        expr: ha_replication_lag_seconds > 30 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.group }} is {{ $value }} s behind"
          description: "What a replica hasn't applied delays its promotion. See what its server does."
          runbook_url: "docs/how-to/troubleshooting.md#replication_lag_high"
      - alert: ArbiterAgentProblems
        expr: max by (group, member, code) (ha_agent_problems{severity!="info"}) > 0 unless on (group, member) ha_member_downtime == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} of {{ $labels.group }} has the problem {{ $labels.code }}"
          description: "Its agent reports it. Run 'hactl status' for the message and 'hactl explain {{ $labels.code }}' for the fix."
          runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
      # A pause is deliberate. The two other codes, and a group without a writable primary, have alerts of their own.
      # A group often cannot fail over while an operator works on it. That must not page.
      - alert: ArbiterCriticalProblem
        expr: max by (group, code) (ha_problems{severity="critical", code!~"FAILOVER_PAUSED|GROUP_NOT_ADOPTED|MASS_FAILURE_SUSPECTED"}) > 0 unless on (group) ha_group_writable == 0 unless on (group, code) (ha_problems{code=~"TOO_FEW_REPLICAS|NO_ELIGIBLE_CANDIDATE|SEMI_SYNC_NOT_ACTIVE"} and on (group) ha_problems{code=~"MEMBER_IN_DOWNTIME|MEMBER_OUT_OF_SERVICE|REBUILD_IN_PROGRESS|FAILOVER_PAUSED"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Critical problem {{ $labels.code }}{{ if $labels.group }} in {{ $labels.group }}{{ end }}"
          description: "Run 'hactl status' for the message and 'hactl explain {{ $labels.code }}' for the fix."
          runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
      - alert: ArbiterAgentDisconnected
        expr: ha_agent_masters_connected < 2
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Agent {{ $labels.instance }} reaches {{ $value }} master(s)"
          description: "Fewer than two: with none, its server is fenced when its permission ends."
          runbook_url: "docs/how-to/troubleshooting.md#partial-network-partition"
      - alert: ArbiterHeartbeatsRejected
        expr: increase(ha_heartbeats_rejected_total[1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} refuses heartbeats"
          description: "Two agents use one name, or one changed its address. 'hactl status' names it."
          runbook_url: "docs/how-to/troubleshooting.md#duplicate_agent"
      - alert: ArbiterHeartbeatsDropped
        expr: increase(ha_heartbeats_dropped_total[1m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} can't keep up with its agents"
          description: "It drops heartbeats: its machine is too small or too busy."
          runbook_url: "docs/how-to/troubleshooting.md#overloaded-master"
      - alert: ArbiterAuditFailing
        expr: ha_audit_failing == 1
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "Master {{ $labels.instance }} can't write its switch log"
          description: "Its disk is full, or the file's permissions are wrong. Nothing is lost: the log keeps the newest entries and they are written once it can be. 'hactl status' names the file."
          runbook_url: "docs/how-to/troubleshooting.md#audit_log_unwritable"
      - alert: ArbiterBackupFailing
        expr: max by (code) (ha_problems{code=~"BACKUP_FAILED|BACKUP_OVERDUE"}) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A master has missed its scheduled backup"
          description: "'hactl status' names the master and the cause."
          runbook_url: "docs/how-to/troubleshooting.md#backup_failed"
      - alert: ArbiterDnsPending
        expr: max by (group) (ha_dns_pending) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The names of {{ $labels.group }} aren't shown everywhere"
          description: "A DNS server doesn't show them yet: clients may not find the primary. 'hactl dns' names the server."
          runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
      - alert: ArbiterDnsServerBehind
        expr: max by (server) (ha_dns_server_groups_behind) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The DNS server {{ $labels.server }} is behind"
          description: "It doesn't show the names of {{ $value }} group(s) as they should be, or can't be asked. 'hactl dns' names them."
          runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
      - alert: ArbiterDnsMasterBehind
        expr: max by (zone) (ha_dns_serial) - min by (zone) (ha_dns_serial) > 0
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "A master answers for {{ $labels.zone }} from an old entry"
          description: "Its DNS server is {{ $value }} entries of the log behind the others."
          runbook_url: "docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
      - alert: ArbiterDnsSecondaryBehind
        expr: max by (zone, secondary) (ha_dns_secondary_behind) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The secondary {{ $labels.secondary }} of {{ $labels.zone }} is behind"
          description: "It doesn't acknowledge changes, so it may serve what is old."
          runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
      - alert: ArbiterDnsServfail
        expr: sum by (instance) (increase(ha_dns_responses_total{rcode="SERVFAIL"}[1m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The DNS server of master {{ $labels.instance }} answers SERVFAIL"
          description: "It has started, and isn't caught up with the log."
          runbook_url: "docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
      - alert: ArbiterEndpointUnhealthy
        expr: max by (group, endpoint) (ha_endpoint_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Endpoint {{ $labels.endpoint }} of {{ $labels.group }} is unhealthy"
          description: "'hactl endpoint show {{ $labels.group }}' says why."
          runbook_url: "docs/how-to/troubleshooting.md#endpoint_unhealthy"
      - alert: ArbiterNoHealthyEndpoint
        expr: max by (group) (ha_endpoint_healthy) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "No endpoint of {{ $labels.group }} is healthy"
          description: "Clients are sent to those that served last. 'hactl endpoint show {{ $labels.group }}' says why."
          runbook_url: "docs/how-to/troubleshooting.md#endpoint_unhealthy"
      - alert: ArbiterEndpointShareLimited
        expr: max by (group) (ha_endpoint_group_share_limited) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "What is left of {{ $labels.group }} can't hold its clients"
          description: "A part of them is sent elsewhere than they would go, or it is overloaded. 'hactl endpoint show {{ $labels.group }}' tells the shares."
          runbook_url: "docs/how-to/troubleshooting.md#endpoint_capacity_exceeded"
      - alert: ArbiterCertificateExpiring
        expr: ha_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
          runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
      - alert: ArbiterCertificateFilesUnusable
        expr: ha_certificate_files_unusable == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't use its TLS files as they are now"
          description: "It goes on with those that it read before; its log says what is wrong."
          runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
      - alert: ArbiterRequestsRejected
        expr: sum by (instance, port, reason) (increase(ha_requests_rejected_total[5m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses what comes to its port {{ $labels.port }}: {{ $labels.reason }}"
          description: "A certificate is wrong, a program asks too often, or somebody knocks. Its log names the addresses."
          runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
