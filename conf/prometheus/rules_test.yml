# Tests each alert of rules.yml with one series that fires it and one that does not: promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 10s
tests:
  - name: ArbiterNoLeader fires
    interval: 10s
    input_series:
      - {series: 'ha_master_leader{instance="m1"}', values: '0x30'}
      - {series: 'ha_master_leader{instance="m2"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoLeader
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "No master leads, or two say so"
              description: "0 masters say that they lead (must be 1), so no switch can happen. Primaries go on while their replicas' agents permit it. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#no-master-is-reachable"
  - name: ArbiterNoLeader is quiet
    interval: 10s
    input_series:
      - {series: 'ha_master_leader{instance="m1"}', values: '1x30'}
      - {series: 'ha_master_leader{instance="m2"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoLeader
        exp_alerts: []
  - name: ArbiterMasterDown fires
    interval: 10s
    input_series:
      - {series: 'up{job="ha-master", instance="m3"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMasterDown
        exp_alerts:
          - exp_labels: {job: "ha-master", instance: "m3", severity: "warning"}
            exp_annotations:
              summary: "Master m3 doesn't answer"
              description: "Prometheus can't read its metrics. The other masters go on while they are a majority: with three, one more must not be lost. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#master_unreachable"
  - name: ArbiterMasterDown is quiet
    interval: 10s
    input_series:
      - {series: 'up{job="ha-master", instance="m3"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMasterDown
        exp_alerts: []
  - name: ArbiterAgentDown fires
    interval: 10s
    input_series:
      - {series: 'up{job="ha-agent", instance="db1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDown
        exp_alerts:
          - exp_labels: {job: "ha-agent", instance: "db1", severity: "warning"}
            exp_annotations:
              summary: "Agent db1 doesn't answer"
              description: "Prometheus can't read its metrics. An agent's death isn't its server's, but a primary without an agent can't renew its permission. See the journal of ha-agent on its host."
              runbook_url: "docs/how-to/troubleshooting.md#agent_unreachable"
  - name: ArbiterAgentDown is quiet
    interval: 10s
    input_series:
      - {series: 'up{job="ha-agent", instance="db1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDown
        exp_alerts: []
  - name: ArbiterMembersUnreachable fires
    interval: 10s
    input_series:
      - {series: 'ha_members_unreachable{instance="m1"}', values: '2x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMembersUnreachable
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "The leader doesn't hear 2 member(s)"
              description: "Their agents are silent or cut off from the leader. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#agent_unreachable"
  - name: ArbiterMembersUnreachable is quiet
    interval: 10s
    input_series:
      - {series: 'ha_members_unreachable{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMembersUnreachable
        exp_alerts: []
  - name: ArbiterGroupWithoutPrimary fires
    interval: 10s
    input_series:
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupWithoutPrimary
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "shop has no primary that takes writes"
              description: "The leader hears of no primary of shop that is open for writes. Ask 'hactl why shop'."
              runbook_url: "docs/how-to/troubleshooting.md#no-writable-primary"
  - name: ArbiterGroupWithoutPrimary is quiet
    interval: 10s
    input_series:
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupWithoutPrimary
        exp_alerts: []
  - name: ArbiterSwitchStuck fires
    interval: 10s
    input_series:
      - {series: 'ha_groups{state="switching", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchStuck
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "A switch gets nowhere"
              description: "1 group(s) have been switching for a minute. Ask 'hactl status', then 'hactl why GROUP'."
              runbook_url: "docs/how-to/troubleshooting.md#no-writable-primary"
  - name: ArbiterSwitchStuck is quiet
    interval: 10s
    input_series:
      - {series: 'ha_groups{state="switching", instance="m1"}', values: '0 1 0x28'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchStuck
        exp_alerts: []
  - name: ArbiterGroupSwitched fires
    interval: 10s
    input_series:
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '3x8 4x22'}
    alert_rule_test:
      - eval_time: 2m
        alertname: ArbiterGroupSwitched
        exp_alerts:
          - exp_labels: {group: "shop", severity: "info"}
            exp_annotations:
              summary: "shop was switched"
              description: "The epoch of shop grew within the last 5 minutes: a failover, a switchover or a person's promotion. 'hactl log shop' tells why, and on what evidence."
              runbook_url: "docs/how-to/troubleshooting.md#a-group-was-switched"
  - name: ArbiterGroupSwitched is quiet
    interval: 10s
    input_series:
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '4x30'}
    alert_rule_test:
      - eval_time: 2m
        alertname: ArbiterGroupSwitched
        exp_alerts: []
  - name: ArbiterGroupFlapping fires
    interval: 10s
    input_series:
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '1x4 2x4 3x4 4x18'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupFlapping
        exp_alerts:
          - exp_labels: {group: "shop", severity: "warning"}
            exp_annotations:
              summary: "shop goes to and fro"
              description: "It was switched 3 times within 15 minutes. See 'hactl log shop'."
              runbook_url: "docs/how-to/troubleshooting.md#failover_cooldown"
  - name: ArbiterGroupFlapping is quiet
    interval: 10s
    input_series:
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '1x4 2x4 3x22'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupFlapping
        exp_alerts: []
  - name: ArbiterCannotFailOver fires
    interval: 10s
    input_series:
      - {series: 'ha_group_candidates{group="shop", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCannotFailOver
        exp_alerts:
          - exp_labels: {group: "shop", severity: "warning"}
            exp_annotations:
              summary: "No replica of shop could take over"
              description: "No electable replica is heard, runs and has whole data. If the primary is lost now, shop stays without one. Ask 'hactl why shop'."
              runbook_url: "docs/how-to/troubleshooting.md#no_eligible_candidate"
  - name: ArbiterCannotFailOver is quiet
    interval: 10s
    input_series:
      - {series: 'ha_group_candidates{group="shop", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCannotFailOver
        exp_alerts: []
  - name: ArbiterGroupNotAdopted fires
    interval: 10s
    input_series:
      - {series: 'ha_groups{state="not-adopted", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupNotAdopted
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "1 group(s) aren't adopted"
              description: "Nothing protects a group that isn't adopted. Ask 'hactl status', then 'hactl why GROUP'."
              runbook_url: "docs/how-to/troubleshooting.md#group_not_adopted"
  - name: ArbiterGroupNotAdopted is quiet
    interval: 10s
    input_series:
      - {series: 'ha_groups{state="not-adopted", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupNotAdopted
        exp_alerts: []
  - name: ArbiterMassFailure fires
    interval: 10s
    input_series:
      - {series: 'ha_mass_failure_suspected{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMassFailure
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "Many primaries fell silent at once"
              description: "A site is lost, or the leader is cut off: it asks the other masters before it acts. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#mass_failure_suspected"
  - name: ArbiterMassFailure is quiet
    interval: 10s
    input_series:
      - {series: 'ha_mass_failure_suspected{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMassFailure
        exp_alerts: []
  - name: ArbiterSwitchesQueued fires
    interval: 10s
    input_series:
      - {series: 'ha_switches_queued{instance="m1"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchesQueued
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "7 group(s) wait for their turn to switch"
              description: "So many primaries are lost that groups switch in turn, by priority. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#switches_queued"
  - name: ArbiterSwitchesQueued is quiet
    interval: 10s
    input_series:
      - {series: 'ha_switches_queued{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchesQueued
        exp_alerts: []
  - name: ArbiterSplitBrain fires
    interval: 10s
    input_series:
      - {series: 'ha_server_writable{group="shop", member="a"}', values: '1x30'}
      - {series: 'ha_server_writable{group="shop", member="b"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSplitBrain
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "2 servers of shop take writes"
              description: "Only one may. Ask 'hactl status' at once."
              runbook_url: "docs/how-to/troubleshooting.md#split_brain"
  - name: ArbiterSplitBrain is quiet
    interval: 10s
    input_series:
      - {series: 'ha_server_writable{group="shop", member="a"}', values: '1x30'}
      - {series: 'ha_server_writable{group="shop", member="b"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSplitBrain
        exp_alerts: []
  - name: ArbiterMemberDown fires
    interval: 10s
    input_series:
      - {series: 'ha_member_up{group="shop", member="b", site="north", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMemberDown
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", severity: "warning"}
            exp_annotations:
              summary: "b of shop is down"
              description: "Its server doesn't answer its agent, or its agent isn't heard. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#server_down"
  - name: ArbiterMemberDown is quiet
    interval: 10s
    input_series:
      - {series: 'ha_member_up{group="shop", member="b", site="north", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMemberDown
        exp_alerts: []
  - name: ArbiterServerUnhealthy fires
    interval: 10s
    input_series:
      - {series: 'ha_server_state{group="shop", member="b", state="rejecting", instance="db2"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterServerUnhealthy
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", state: "rejecting", severity: "warning"}
            exp_annotations:
              summary: "b of shop is rejecting"
              description: "hung: it doesn't answer, its disk may hang. rejecting: it turns clients or writes away, its disk may be full. unknown: its agent can't tell. Ask 'hactl status'."
              runbook_url: "docs/how-to/troubleshooting.md#the-disk-is-full-or-hangs"
  - name: ArbiterServerUnhealthy is quiet
    interval: 10s
    input_series:
      - {series: 'ha_server_state{group="shop", member="b", state="running", instance="db2"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterServerUnhealthy
        exp_alerts: []
  - name: ArbiterReplicationStopped fires
    interval: 10s
    input_series:
      - {series: 'ha_replication_receiving{group="shop", member="b"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b"}', values: '0x30'}
      - {series: 'ha_server_state{group="shop", member="b", state="running"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationStopped
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", severity: "warning"}
            exp_annotations:
              summary: "b of shop receives nothing"
              description: "It runs, takes no writes, and has no input from a source. Ask 'hactl why shop'."
              runbook_url: "docs/how-to/troubleshooting.md#replication_receiver_stopped"
  - name: ArbiterReplicationStopped is quiet
    interval: 10s
    input_series:
      - {series: 'ha_replication_receiving{group="shop", member="b"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="b", state="running"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationStopped
        exp_alerts: []
  - name: ArbiterReplicationLagHigh fires
    interval: 10s
    input_series:
      - {series: 'ha_replication_lag_seconds{group="shop", member="b"}', values: '45x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationLagHigh
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", severity: "warning"}
            exp_annotations:
              summary: "b of shop is 45 s behind"
              description: "What a replica hasn't applied delays its promotion. See what its server does."
              runbook_url: "docs/how-to/troubleshooting.md#replication_lag_high"
  - name: ArbiterReplicationLagHigh is quiet
    interval: 10s
    input_series:
      - {series: 'ha_replication_lag_seconds{group="shop", member="b"}', values: '_x15 20x15'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationLagHigh
        exp_alerts: []
  - name: ArbiterAgentProblems fires
    interval: 10s
    input_series:
      - {series: 'ha_agent_problems{group="shop", member="b", code="DISK_FULL", severity="warning"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", code: "DISK_FULL", severity: "warning"}
            exp_annotations:
              summary: "b of shop has the problem DISK_FULL"
              description: "Its agent reports it. Run 'hactl status' for the message and 'hactl explain DISK_FULL' for the fix."
              runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
  - name: ArbiterAgentProblems is quiet
    interval: 10s
    input_series:
      - {series: 'ha_agent_problems{group="shop", member="b", code="MYISAM_TABLE", severity="info"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts: []
  - name: ArbiterCriticalProblem fires
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="WRITES_WAITING_FOR_ACKS", severity="critical", instance="m1"}', values: '1x30'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x30'}
      - {series: 'ha_problems{code="TLS_CERTIFICATE_REJECTED", severity="critical", instance="m2"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCriticalProblem
        exp_alerts:
          - exp_labels: {group: "shop", code: "WRITES_WAITING_FOR_ACKS", severity: "critical"}
            exp_annotations:
              summary: "Critical problem WRITES_WAITING_FOR_ACKS in shop"
              description: "Run 'hactl status' for the message and 'hactl explain WRITES_WAITING_FOR_ACKS' for the fix."
              runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
          - exp_labels: {code: "TLS_CERTIFICATE_REJECTED", severity: "critical"}
            exp_annotations:
              summary: "Critical problem TLS_CERTIFICATE_REJECTED"
              description: "Run 'hactl status' for the message and 'hactl explain TLS_CERTIFICATE_REJECTED' for the fix."
              runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
  - name: ArbiterCriticalProblem ignores only the failover obstacles of groups under maintenance
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="MEMBER_IN_DOWNTIME", severity="info"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="TOO_FEW_REPLICAS", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="WRITES_WAITING_FOR_ACKS", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="cart", code="MEMBER_OUT_OF_SERVICE", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{group="cart", code="NO_ELIGIBLE_CANDIDATE", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="mail", code="FAILOVER_PAUSED", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="mail", code="SEMI_SYNC_NOT_ACTIVE", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="news", code="REBUILD_IN_PROGRESS", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{group="news", code="TOO_FEW_REPLICAS", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="bank", code="TOO_FEW_REPLICAS", severity="critical"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCriticalProblem
        exp_alerts:
          - exp_labels: {group: "shop", code: "WRITES_WAITING_FOR_ACKS", severity: "critical"}
            exp_annotations:
              summary: "Critical problem WRITES_WAITING_FOR_ACKS in shop"
              description: "Run 'hactl status' for the message and 'hactl explain WRITES_WAITING_FOR_ACKS' for the fix."
              runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
          - exp_labels: {group: "bank", code: "TOO_FEW_REPLICAS", severity: "critical"}
            exp_annotations:
              summary: "Critical problem TOO_FEW_REPLICAS in bank"
              description: "Run 'hactl status' for the message and 'hactl explain TOO_FEW_REPLICAS' for the fix."
              runbook_url: "docs/how-to/troubleshooting.md#troubleshooting"
  - name: ArbiterCriticalProblem is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="REPLICATION_LAG_HIGH", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="FAILOVER_PAUSED", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="cart", code="SERVER_DOWN", severity="critical"}', values: '1x30'}
      - {series: 'ha_group_writable{group="cart"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCriticalProblem
        exp_alerts: []
  - name: ArbiterAgentDisconnected fires
    interval: 10s
    input_series:
      - {series: 'ha_agent_masters_connected{instance="db1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDisconnected
        exp_alerts:
          - exp_labels: {instance: "db1", severity: "warning"}
            exp_annotations:
              summary: "Agent db1 reaches 1 master(s)"
              description: "Fewer than two: with none, its server is fenced when its permission ends."
              runbook_url: "docs/how-to/troubleshooting.md#partial-network-partition"
  - name: ArbiterAgentDisconnected is quiet
    interval: 10s
    input_series:
      - {series: 'ha_agent_masters_connected{instance="db1"}', values: '3x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDisconnected
        exp_alerts: []
  - name: ArbiterHeartbeatsRejected fires
    interval: 10s
    input_series:
      - {series: 'ha_heartbeats_rejected_total{instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsRejected
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 refuses heartbeats"
              description: "Two agents use one name, or one changed its address. 'hactl status' names it."
              runbook_url: "docs/how-to/troubleshooting.md#duplicate_agent"
  - name: ArbiterHeartbeatsRejected is quiet
    interval: 10s
    input_series:
      - {series: 'ha_heartbeats_rejected_total{instance="m1"}', values: '6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsRejected
        exp_alerts: []
  - name: ArbiterHeartbeatsDropped fires
    interval: 10s
    input_series:
      - {series: 'ha_heartbeats_dropped_total{instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsDropped
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 can't keep up with its agents"
              description: "It drops heartbeats: its machine is too small or too busy."
              runbook_url: "docs/how-to/troubleshooting.md#overloaded-master"
  - name: ArbiterHeartbeatsDropped is quiet
    interval: 10s
    input_series:
      - {series: 'ha_heartbeats_dropped_total{instance="m1"}', values: '6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsDropped
        exp_alerts: []
  - name: ArbiterAuditFailing fires
    interval: 10s
    input_series:
      - {series: 'ha_audit_failing{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAuditFailing
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 can't write its switch log"
              description: "Its disk is full, or the file's permissions are wrong. Nothing is lost: the log keeps the newest entries and they are written once it can be. 'hactl status' names the file."
              runbook_url: "docs/how-to/troubleshooting.md#audit_log_unwritable"
  - name: ArbiterAuditFailing is quiet
    interval: 10s
    input_series:
      - {series: 'ha_audit_failing{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAuditFailing
        exp_alerts: []
  - name: ArbiterBackupFailing fires
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="", code="BACKUP_OVERDUE", severity="warning", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterBackupFailing
        exp_alerts:
          - exp_labels: {code: "BACKUP_OVERDUE", severity: "warning"}
            exp_annotations:
              summary: "A master has missed its scheduled backup"
              description: "'hactl status' names the master and the cause."
              runbook_url: "docs/how-to/troubleshooting.md#backup_failed"
  - name: ArbiterBackupFailing is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="", code="MASTER_COUNT_EVEN", severity="warning", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterBackupFailing
        exp_alerts: []
  - name: ArbiterDnsPending fires
    interval: 10s
    input_series:
      - {series: 'ha_dns_pending{group="shop", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsPending
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "The names of shop aren't shown everywhere"
              description: "A DNS server doesn't show them yet: clients may not find the primary. 'hactl dns' names the server."
              runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
  - name: ArbiterDnsPending is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_pending{group="shop", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsPending
        exp_alerts: []
  - name: ArbiterDnsServerBehind fires
    interval: 10s
    input_series:
      - {series: 'ha_dns_server_groups_behind{server="10.0.0.53:53", instance="m1"}', values: '3x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServerBehind
        exp_alerts:
          - exp_labels: {server: "10.0.0.53:53", severity: "warning"}
            exp_annotations:
              summary: "The DNS server 10.0.0.53:53 is behind"
              description: "It doesn't show the names of 3 group(s) as they should be, or can't be asked. 'hactl dns' names them."
              runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
  - name: ArbiterDnsServerBehind is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_server_groups_behind{server="10.0.0.53:53", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServerBehind
        exp_alerts: []
  - name: ArbiterDnsMasterBehind fires
    interval: 10s
    input_series:
      - {series: 'ha_dns_serial{zone="db.test", instance="m1"}', values: '7x30'}
      - {series: 'ha_dns_serial{zone="db.test", instance="m2"}', values: '5x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsMasterBehind
        exp_alerts:
          - exp_labels: {zone: "db.test", severity: "warning"}
            exp_annotations:
              summary: "A master answers for db.test from an old entry"
              description: "Its DNS server is 2 entries of the log behind the others."
              runbook_url: "docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
  - name: ArbiterDnsMasterBehind is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_serial{zone="db.test", instance="m1"}', values: '7x30'}
      - {series: 'ha_dns_serial{zone="db.test", instance="m2"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsMasterBehind
        exp_alerts: []
  - name: ArbiterDnsSecondaryBehind fires
    interval: 10s
    input_series:
      - {series: 'ha_dns_secondary_behind{zone="db.test", secondary="10.0.0.53:53", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsSecondaryBehind
        exp_alerts:
          - exp_labels: {zone: "db.test", secondary: "10.0.0.53:53", severity: "warning"}
            exp_annotations:
              summary: "The secondary 10.0.0.53:53 of db.test is behind"
              description: "It doesn't acknowledge changes, so it may serve what is old."
              runbook_url: "docs/how-to/troubleshooting.md#dns_pending"
  - name: ArbiterDnsSecondaryBehind is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_secondary_behind{zone="db.test", secondary="10.0.0.53:53", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsSecondaryBehind
        exp_alerts: []
  - name: ArbiterDnsServfail fires
    interval: 10s
    input_series:
      - {series: 'ha_dns_responses_total{rcode="SERVFAIL", instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServfail
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "The DNS server of master m1 answers SERVFAIL"
              description: "It has started, and isn't caught up with the log."
              runbook_url: "docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
  - name: ArbiterDnsServfail is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_responses_total{rcode="NOERROR", instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServfail
        exp_alerts: []
  - name: ArbiterEndpointUnhealthy fires
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointUnhealthy
        exp_alerts:
          - exp_labels: {group: "web", endpoint: "a", severity: "warning"}
            exp_annotations:
              summary: "Endpoint a of web is unhealthy"
              description: "'hactl endpoint show web' says why."
              runbook_url: "docs/how-to/troubleshooting.md#endpoint_unhealthy"
  - name: ArbiterEndpointUnhealthy is quiet
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointUnhealthy
        exp_alerts: []
  - name: ArbiterNoHealthyEndpoint fires
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '0x30'}
      - {series: 'ha_endpoint_healthy{group="web", endpoint="b", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoHealthyEndpoint
        exp_alerts:
          - exp_labels: {group: "web", severity: "critical"}
            exp_annotations:
              summary: "No endpoint of web is healthy"
              description: "Clients are sent to those that served last. 'hactl endpoint show web' says why."
              runbook_url: "docs/how-to/troubleshooting.md#endpoint_unhealthy"
  - name: ArbiterNoHealthyEndpoint is quiet
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '0x30'}
      - {series: 'ha_endpoint_healthy{group="web", endpoint="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoHealthyEndpoint
        exp_alerts: []
  - name: ArbiterEndpointShareLimited fires
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_group_share_limited{group="web", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointShareLimited
        exp_alerts:
          - exp_labels: {group: "web", severity: "warning"}
            exp_annotations:
              summary: "What is left of web can't hold its clients"
              description: "A part of them is sent elsewhere than they would go, or it is overloaded. 'hactl endpoint show web' tells the shares."
              runbook_url: "docs/how-to/troubleshooting.md#endpoint_capacity_exceeded"
  - name: ArbiterEndpointShareLimited is quiet
    interval: 10s
    input_series:
      - {series: 'ha_endpoint_group_share_limited{group="web", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointShareLimited
        exp_alerts: []
  - name: ArbiterCertificateExpiring fires
    interval: 10s
    input_series:
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '864240x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateExpiring
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "critical"}
            exp_annotations:
              summary: "A certificate of m1 ends in 10d 0h 0m 0s"
              description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
              runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterCertificateExpiring is quiet
    interval: 10s
    input_series:
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '1300000x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateExpiring
        exp_alerts: []
  - name: ArbiterCertificateFilesUnusable fires
    interval: 10s
    input_series:
      - {series: 'ha_certificate_files_unusable{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateFilesUnusable
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "m1 can't use its TLS files as they are now"
              description: "It goes on with those that it read before; its log says what is wrong."
              runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterCertificateFilesUnusable is quiet
    interval: 10s
    input_series:
      - {series: 'ha_certificate_files_unusable{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateFilesUnusable
        exp_alerts: []
  - name: ArbiterRequestsRejected fires
    interval: 10s
    input_series:
      - {series: 'ha_requests_rejected_total{instance="m1", port="admin", reason="access"}', values: '0+5x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterRequestsRejected
        exp_alerts:
          - exp_labels: {instance: "m1", port: "admin", reason: "access", severity: "warning"}
            exp_annotations:
              summary: "m1 refuses what comes to its port admin: access"
              description: "A certificate is wrong, a program asks too often, or somebody knocks. Its log names the addresses."
              runbook_url: "docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterRequestsRejected is quiet
    interval: 10s
    input_series:
      - {series: 'ha_requests_rejected_total{instance="m1", port="admin", reason="access"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterRequestsRejected
        exp_alerts: []
  - name: ArbiterMemberDown is quiet while somebody works on the member
    interval: 10s
    input_series:
      - {series: 'ha_member_up{group="shop", member="b", site="north", instance="m1"}', values: '0x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMemberDown
        exp_alerts: []
  - name: ArbiterAgentDown is quiet while somebody works on the member
    interval: 10s
    input_series:
      - {series: 'up{job="ha-agent", instance="db1"}', values: '1x3 0x27'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="db1"}', values: '0x3 _x27'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDown
        exp_alerts: []
  - name: ArbiterServerUnhealthy is quiet while somebody works on the member
    interval: 10s
    input_series:
      - {series: 'ha_server_state{group="shop", member="b", state="hung"}', values: '1x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterServerUnhealthy
        exp_alerts: []
  - name: ArbiterReplicationLagHigh is quiet while somebody works on the member
    interval: 10s
    input_series:
      - {series: 'ha_replication_lag_seconds{group="shop", member="b"}', values: '60x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationLagHigh
        exp_alerts: []
  - name: ArbiterAgentProblems is quiet while somebody works on the member
    interval: 10s
    input_series:
      - {series: 'ha_agent_problems{group="shop", member="b", code="DISK_FULL", severity="warning"}', values: '1x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts: []
