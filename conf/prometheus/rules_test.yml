# Tests each alert of rules.yml with one series that fires it and one that does not: promtool test rules rules_test.yml
# The series *master is the live master that the runbook links point to.
rule_files: [rules.yml]
evaluation_interval: 10s
tests:
  - name: ArbiterNoLeader fires
    interval: 10s
    input_series:
      - &master {series: 'up{job="ha-master", instance="m1:7301"}', values: '1x120'}
      - {series: 'ha_master_leader{instance="m1"}', values: '0x30'}
      - {series: 'ha_master_leader{instance="m2"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoLeader
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "The arbiter cluster has no leader"
              description: "Without a leader there is no failover or switchover. Primaries stay writable while their replicas' agents renew their leases. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#no-master-is-reachable"
  - name: ArbiterNoLeader is quiet
    interval: 10s
    input_series:
      - {series: 'ha_master_leader{instance="m1"}', values: '1x30'}
      - {series: 'ha_master_leader{instance="m2"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoLeader
        exp_alerts: []
  - name: ArbiterNotMonitored fires
    interval: 10s
    input_series:
      - {series: 'up{job="other"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNotMonitored
        exp_alerts:
          - exp_labels: {job: "ha-master", severity: "critical"}
            exp_annotations:
              summary: "Prometheus knows no master"
              description: "No master is discovered, so no other alert can fire. Check the masters, and Prometheus' log for a rejected token or certificate."
              runbook_url: "#no-master-is-reachable"
  - name: ArbiterNotMonitored is quiet
    interval: 10s
    input_series:
      - *master
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNotMonitored
        exp_alerts: []
  - name: ArbiterMasterDown fires
    interval: 10s
    input_series:
      - *master
      - {series: 'up{job="ha-master", instance="m3"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMasterDown
        exp_alerts:
          - exp_labels: {job: "ha-master", instance: "m3", severity: "warning"}
            exp_annotations:
              summary: "Master m3 is unreachable"
              description: "Prometheus cannot scrape this master. Failover works as long as a majority of the masters is up. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#master_unreachable"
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
      - *master
      - {series: 'up{job="ha-agent", instance="db1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDown
        exp_alerts:
          - exp_labels: {job: "ha-agent", instance: "db1", severity: "warning"}
            exp_annotations:
              summary: "Agent db1 is unreachable"
              description: "Prometheus cannot scrape this agent. Its server may still be running, but a primary cannot renew its lease without its agent. Check the ha-agent journal on that host."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#agent_unreachable"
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
      - *master
      - {series: 'ha_members_unreachable{instance="m1"}', values: '2x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMembersUnreachable
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "2 member(s) are unreachable"
              description: "The leader receives no heartbeats from their agents, which are down or partitioned from it. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#agent_unreachable"
  - name: ArbiterMembersUnreachable is quiet
    interval: 10s
    input_series:
      - {series: 'ha_members_unreachable{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMembersUnreachable
        exp_alerts: []
  - name: ArbiterSiteDown fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_member_up{group="shop", member="a", site="north"}', values: '0x30'}
      - {series: 'ha_member_up{group="cart", member="a", site="north"}', values: '0x30'}
      - {series: 'ha_member_up{group="shop", member="b", site="south"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSiteDown
        exp_alerts:
          - exp_labels: {site: "north", severity: "warning"}
            exp_annotations:
              summary: "Site north is down"
              description: "All its members are down or unreachable. A group that cannot write has its own alert. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#a-site-is-down"
  - name: ArbiterSiteDown is quiet
    interval: 10s
    input_series:
      - {series: 'ha_member_up{group="shop", member="a", site="north"}', values: '0x30'}
      - {series: 'ha_member_up{group="cart", member="a", site="north"}', values: '0x30'}
      - {series: 'ha_member_up{group="cart", member="c", site="north"}', values: '1x30'}
      - {series: 'ha_member_up{group="shop", member="b", site="south"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSiteDown
        exp_alerts: []
  - name: ArbiterGroupWithoutPrimary fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupWithoutPrimary
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "Group shop cannot write"
              description: "It has no primary, or the primary's writes are blocked. Run 'hactl why shop'."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#no-writable-primary"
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
      - *master
      - {series: 'ha_groups{state="switching", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchStuck
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "A failover or switchover is stuck"
              description: "1 group(s) are switching, and switches have been in progress for over three minutes. Run 'hactl status', then 'hactl why GROUP'."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#no-writable-primary"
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
      - *master
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '3x8 4x22'}
    alert_rule_test:
      - eval_time: 2m
        alertname: ArbiterGroupSwitched
        exp_alerts:
          - exp_labels: {group: "shop", severity: "info"}
            exp_annotations:
              summary: "Group shop had a failover or switchover"
              description: "Its epoch increased in the last 5 minutes, because of a failover, a switchover or a manual promotion. Run 'hactl log shop' for the reason."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#a-group-was-switched"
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
      - *master
      - {series: 'ha_group_epoch{group="shop", instance="m1"}', values: '1x4 2x4 3x4 4x18'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupFlapping
        exp_alerts:
          - exp_labels: {group: "shop", severity: "warning"}
            exp_annotations:
              summary: "Group shop is flapping"
              description: "It had 3 failovers or switchovers in the last 15 minutes. Run 'hactl log shop'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#failover_cooldown"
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
      - *master
      - {series: 'ha_group_candidates{group="shop", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCannotFailOver
        exp_alerts:
          - exp_labels: {group: "shop", severity: "warning"}
            exp_annotations:
              summary: "Group shop has no failover candidate"
              description: "No electable replica is reachable, running and has complete data. If the primary fails now, it cannot be replaced. Run 'hactl why shop'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#no_eligible_candidate"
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
      - *master
      - {series: 'ha_groups{state="not-adopted", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterGroupNotAdopted
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "1 group(s) are not adopted"
              description: "A group has no automatic failover until it is adopted. Run 'hactl status', then 'hactl why GROUP'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#group_not_adopted"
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
      - *master
      - {series: 'ha_mass_failure_suspected{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMassFailure
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "Many primaries became unreachable at once"
              description: "Either a site is down or the leader is partitioned. The leader checks with the other masters before it starts failovers. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#mass_failure_suspected"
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
      - *master
      - {series: 'ha_switches_queued{instance="m1"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSwitchesQueued
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "7 group(s) are queued for failover"
              description: "The limit on concurrent failovers is reached, so groups fail over in order of priority. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#switches_queued"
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
      - *master
      - {series: 'ha_server_writable{group="shop", member="a", instance="a"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="a", instance="a", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="a"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="b"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="b", instance="b", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="b"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSplitBrain
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "Split brain: 2 servers of shop are writable"
              description: "Only the primary may accept writes, or the data diverges. Run 'hactl status' immediately."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#split_brain"
  - name: ArbiterSplitBrain is quiet
    interval: 10s
    input_series:
      - {series: 'ha_server_writable{group="shop", member="a", instance="a"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="a", instance="a", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="a"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="b"}', values: '0x30'}
      - {series: 'ha_server_state{group="shop", member="b", instance="b", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="b"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSplitBrain
        exp_alerts: []
  - name: ArbiterSplitBrain ignores the nodes of one cluster, a hung server and an observed member
    interval: 10s
    input_series:
      - {series: 'ha_server_writable{group="shop", member="a", instance="n1"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="a", instance="n1", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="n1"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="n2"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="a", instance="n2", state="running"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="n2"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="b"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="b", instance="b", state="hung"}', values: '1x30'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="b"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="c", instance="c"}', values: '1x30'}
      - {series: 'ha_server_state{group="shop", member="c", instance="c", state="running"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterSplitBrain
        exp_alerts: []
  - name: ArbiterMemberDown fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_member_up{group="shop", member="b", site="north", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMemberDown
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", site: "north", severity: "warning"}
            exp_annotations:
              summary: "Member b of shop is down"
              description: "Its server does not respond to its agent, or the agent is unreachable. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#server_down"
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
      - *master
      - {series: 'ha_server_state{group="shop", member="b", state="blocked", instance="db2"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterServerUnhealthy
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", state: "blocked", severity: "warning"}
            exp_annotations:
              summary: "Server b of shop is unhealthy (blocked)"
              description: "A hung server does not respond, and may have a hung disk. A blocked server executes no writes, and may have a full disk. An inaccessible one has no connection left for its agent. The state is unknown if the agent cannot probe the server. Run 'hactl status'."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#the-disk-is-full-or-hangs"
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
      - *master
      - {series: 'ha_replication_receiving{group="shop", member="b"}', values: '0x30'}
      - {series: 'ha_server_writable{group="shop", member="b"}', values: '0x30'}
      - {series: 'ha_server_state{group="shop", member="b", state="running"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationStopped
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", severity: "warning"}
            exp_annotations:
              summary: "Replication has stopped on b of shop"
              description: "The server is running and read-only, but receives nothing from a source. Run 'hactl why shop'."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#replication_receiver_stopped"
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
      - *master
      - {series: 'ha_replication_lag_seconds{group="shop", member="b"}', values: '45x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationLagHigh
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", severity: "warning"}
            exp_annotations:
              summary: "Replica b of shop lags by 45 s"
              description: "A replica must apply its backlog before it is promoted, so lag prolongs a failover. Check its load and its long-running transactions."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#replication_lag_high"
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
      - *master
      - {series: 'ha_agent_problems{group="shop", member="b", code="DISK_FULL", severity="warning"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts:
          - exp_labels: {group: "shop", member: "b", code: "DISK_FULL", severity: "warning"}
            exp_annotations:
              summary: "Member b of shop reports DISK_FULL"
              description: "Run 'hactl status' for the message and 'hactl explain DISK_FULL' for the fix."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#disk_full"
  - name: ArbiterAgentProblems is quiet
    interval: 10s
    input_series:
      - {series: 'ha_agent_problems{group="shop", member="b", code="MYISAM_TABLE", severity="info"}', values: '1x30'}
      - {series: 'ha_agent_problems{group="shop", member="b", code="SOURCE_NOT_VERIFIED", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="SOURCE_NOT_VERIFIED", severity="acknowledged"}', values: '2x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts: []
  - name: ArbiterCriticalProblem fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="shop", code="PRIMARY_ROLLED_BACK", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{code="ENDPOINT_NO_LEADER", severity="critical"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCriticalProblem
        exp_alerts:
          - exp_labels: {group: "shop", code: "PRIMARY_ROLLED_BACK", severity: "critical"}
            exp_annotations:
              summary: "Critical problem PRIMARY_ROLLED_BACK in shop"
              description: "Run 'hactl status' for the message and 'hactl explain PRIMARY_ROLLED_BACK' for the fix."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#primary_rolled_back"
          - exp_labels: {code: "ENDPOINT_NO_LEADER", severity: "critical"}
            exp_annotations:
              summary: "Critical problem ENDPOINT_NO_LEADER"
              description: "Run 'hactl status' for the message and 'hactl explain ENDPOINT_NO_LEADER' for the fix."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#endpoint_no_leader"
  - name: ArbiterCriticalProblem is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="TOO_FEW_REPLICAS", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="MEMBER_ADDRESS_CHANGED", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{code="MASTER_DISK_STALLED", severity="critical"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCriticalProblem
        exp_alerts: []
  - name: ArbiterAtRisk fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="shop", code="PEER_LEASE_DENIED", severity="critical"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAtRisk
        exp_alerts:
          - exp_labels: {group: "shop", code: "PEER_LEASE_DENIED", severity: "warning"}
            exp_annotations:
              summary: "PEER_LEASE_DENIED in shop would make another failure worse"
              description: "Run 'hactl status' for the message and 'hactl explain PEER_LEASE_DENIED' for the fix."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#peer_lease_denied"
  - name: ArbiterAtRisk is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="REPLICATION_LAG_HIGH", severity="warning"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="FAILOVER_PAUSED", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="shop", code="TOO_FEW_REPLICAS", severity="critical"}', values: '1x30'}
      - {series: 'ha_problems{group="cart", code="SERVER_DOWN", severity="critical"}', values: '1x30'}
      - {series: 'ha_group_writable{group="cart"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAtRisk
        exp_alerts: []
  - name: ArbiterAgentDisconnected fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_agent_masters_connected{instance="db1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDisconnected
        exp_alerts:
          - exp_labels: {instance: "db1", severity: "warning"}
            exp_annotations:
              summary: "Agent db1 is connected to 1 master(s)"
              description: "It should be connected to at least two. If it reaches no master, its server is fenced when its lease expires, unless the other agents of the group renew the lease."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#partial-network-partition"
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
      - *master
      - {series: 'ha_heartbeats_rejected_total{instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsRejected
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 is rejecting heartbeats"
              description: "Two agents use the same member name, or a member's address has changed. 'hactl status' names the member."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#duplicate_agent"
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
      - *master
      - {series: 'ha_heartbeats_dropped_total{instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterHeartbeatsDropped
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 is dropping heartbeats"
              description: "It cannot process them fast enough, because its host is undersized or overloaded."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#overloaded-master"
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
      - *master
      - {series: 'ha_audit_failing{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAuditFailing
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "Master m1 cannot write its audit log"
              description: "The disk is full, or the file's permissions are wrong. The newest entries are retained, and written once the file is writable again. 'hactl status' names the file."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#audit_log_unwritable"
  - name: ArbiterAuditFailing is quiet
    interval: 10s
    input_series:
      - {series: 'ha_audit_failing{instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAuditFailing
        exp_alerts: []
  - name: ArbiterCannotSurviveSite fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="shop", code="WRITES_IN_ONE_SITE", severity="warning", instance="m1"}', values: '1x20 stale'}
      - {series: 'ha_problems{group="shop", code="SITE_LOSS_NOT_SURVIVED", severity="warning", instance="m1"}', values: '_x20 1x20'}
    alert_rule_test:
      - eval_time: 6m
        alertname: ArbiterCannotSurviveSite
        exp_alerts:
          - exp_labels: {group: "shop", severity: "warning"}
            exp_annotations:
              summary: "Group shop would not survive the loss of a site"
              description: "Its policy says that it must. Run 'hactl why shop' for the site and the cause."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#site_loss_not_survived"
  - name: ArbiterCannotSurviveSite is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="shop", code="WRITES_IN_ONE_SITE", severity="info", instance="m1"}', values: '1x40'}
    alert_rule_test:
      - eval_time: 6m
        alertname: ArbiterCannotSurviveSite
        exp_alerts: []
  - name: ArbiterBackupFailing fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="", code="BACKUP_OVERDUE", severity="warning", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterBackupFailing
        exp_alerts:
          - exp_labels: {code: "BACKUP_OVERDUE", severity: "warning"}
            exp_annotations:
              summary: "A master has missed its scheduled backup"
              description: "'hactl status' names the master and the cause."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#backup_failed"
  - name: ArbiterBackupFailing is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="", code="MASTER_COUNT_EVEN", severity="warning", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterBackupFailing
        exp_alerts: []
  - name: ArbiterReportFailing fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="", code="REPORT_DELIVERY_FAILED", severity="warning", instance="m1"}', values: '1x100'}
    alert_rule_test:
      - eval_time: 16m
        alertname: ArbiterReportFailing
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "A scheduled report is not delivered"
              description: "'hactl status' names the server and its error. The leader keeps retrying."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#report_delivery_failed"
  - name: ArbiterReportFailing is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="", code="REPORT_DELIVERY_FAILED", severity="warning", instance="m1"}', values: '1x30 stale'}
    alert_rule_test:
      - eval_time: 16m
        alertname: ArbiterReportFailing
        exp_alerts: []
  - name: ArbiterSettingsNotApplied fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_problems{group="", code="SETTINGS_NOT_APPLIED", severity="warning", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 2m
        alertname: ArbiterSettingsNotApplied
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "A master cannot use a shared setting"
              description: "It may lack a DNS key or a hook, which the next switch needs. 'hactl status' names the master and the setting."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#settings_not_applied"
  - name: ArbiterSettingsNotApplied is quiet
    interval: 10s
    input_series:
      - {series: 'ha_problems{group="", code="SETTINGS_NOT_APPLIED", severity="warning", instance="m1"}', values: '1x3 stale'}
    alert_rule_test:
      - eval_time: 2m
        alertname: ArbiterSettingsNotApplied
        exp_alerts: []
  - name: ArbiterDnsPending fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_dns_pending{group="shop", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsPending
        exp_alerts:
          - exp_labels: {group: "shop", severity: "critical"}
            exp_annotations:
              summary: "DNS records of shop are not up to date"
              description: "A DNS server returns outdated records, or none responds, so clients may not find the primary. 'hactl dns' names the server."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#dns_pending"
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
      - *master
      - {series: 'ha_dns_server_groups_behind{server="10.0.0.53:53", instance="m1"}', values: '3x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServerBehind
        exp_alerts:
          - exp_labels: {server: "10.0.0.53:53", severity: "warning"}
            exp_annotations:
              summary: "DNS server 10.0.0.53:53 is out of date"
              description: "It returns stale records for 3 group(s), or does not respond. 'hactl dns' lists the groups."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#dns_pending"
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
      - *master
      - {series: 'ha_dns_serial{zone="db.test", instance="m1"}', values: '7x30'}
      - {series: 'ha_dns_serial{zone="db.test", instance="m2"}', values: '5x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsMasterBehind
        exp_alerts:
          - exp_labels: {zone: "db.test", severity: "warning"}
            exp_annotations:
              summary: "A master serves stale records for db.test"
              description: "Its embedded DNS server is 2 log entries behind the other masters."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
  - name: ArbiterDnsMasterBehind is quiet
    interval: 10s
    input_series:
      - {series: 'ha_dns_serial{zone="db.test", instance="m1"}', values: '7x30'}
      - {series: 'ha_dns_serial{zone="db.test", instance="m2"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsMasterBehind
        exp_alerts: []
  - name: ArbiterDnsServfail fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_dns_responses_total{rcode="SERVFAIL", instance="m1"}', values: '0+6x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterDnsServfail
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "The embedded DNS server of master m1 returns SERVFAIL"
              description: "The master has not caught up with the Raft log since it started."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#the-embedded-dns-server-returns-servfail"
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
      - *master
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointUnhealthy
        exp_alerts:
          - exp_labels: {group: "web", endpoint: "a", severity: "warning"}
            exp_annotations:
              summary: "Endpoint a of web is unhealthy"
              description: "Run 'hactl endpoint show web' for the reason."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#endpoint_unhealthy"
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
      - *master
      - {series: 'ha_endpoint_healthy{group="web", endpoint="a", instance="m1"}', values: '0x30'}
      - {series: 'ha_endpoint_healthy{group="web", endpoint="b", instance="m1"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterNoHealthyEndpoint
        exp_alerts:
          - exp_labels: {group: "web", severity: "critical"}
            exp_annotations:
              summary: "Endpoint group web has no healthy endpoint"
              description: "DNS keeps returning the endpoints that served last. Run 'hactl endpoint show web' for the reason."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#endpoint_unhealthy"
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
      - *master
      - {series: 'ha_endpoint_group_share_limited{group="web", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterEndpointShareLimited
        exp_alerts:
          - exp_labels: {group: "web", severity: "warning"}
            exp_annotations:
              summary: "The healthy endpoints of web have too little capacity"
              description: "Some clients are sent to other endpoints than usual, or the remaining endpoints are overloaded. Run 'hactl endpoint show web' for the traffic shares."
              runbook_url: "http://m1:7301/docs/reference/problem-codes.md#endpoint_capacity_exceeded"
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
      - *master
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '864240x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateExpiring
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "A certificate of m1 expires in 10d 0h 0m 0s"
              description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterCertificateExpiring is quiet
    interval: 10s
    input_series:
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '1300000x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateExpiring
        exp_alerts: []
  - name: ArbiterCertificateAboutToExpire fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '3840x30'}
      - {series: 'ha_certificate_lifetime_seconds{instance="m1"}', values: '86400x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateAboutToExpire
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "critical"}
            exp_annotations:
              summary: "A certificate of m1 expires in 1h 0m 0s"
              description: "Expiry closes open connections. If the certificates of the masters and agents expire together, all writes stop. Renew them; no restart is needed."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterCertificateAboutToExpire is quiet
    interval: 10s
    input_series:
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '864240x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateAboutToExpire
        exp_alerts: []
  - name: a short-lived certificate that is renewed in time raises no alert
    interval: 10s
    input_series:
      - {series: 'ha_certificate_expiry_timestamp_seconds{instance="m1"}', values: '29040x30'}
      - {series: 'ha_certificate_lifetime_seconds{instance="m1"}', values: '86400x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateExpiring
        exp_alerts: []
      - eval_time: 4m
        alertname: ArbiterCertificateAboutToExpire
        exp_alerts: []
  - name: ArbiterCertificateFilesUnusable fires
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_certificate_files_unusable{instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterCertificateFilesUnusable
        exp_alerts:
          - exp_labels: {instance: "m1", severity: "warning"}
            exp_annotations:
              summary: "m1 cannot load its changed TLS files"
              description: "It keeps using the files that it loaded before. Its log has the reason."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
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
      - *master
      - {series: 'ha_requests_rejected_total{instance="m1", port="admin", reason="access"}', values: '0+5x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterRequestsRejected
        exp_alerts:
          - exp_labels: {instance: "m1", port: "admin", reason: "access", severity: "warning"}
            exp_annotations:
              summary: "m1 is rejecting requests on its admin port (access)"
              description: "A client has an invalid certificate, exceeds a limit, or is not authorized. The log of that process lists the client addresses."
              runbook_url: "http://m1:7301/docs/how-to/troubleshooting.md#rejected-or-expiring-certificate"
  - name: ArbiterRequestsRejected is quiet
    interval: 10s
    input_series:
      - {series: 'ha_requests_rejected_total{instance="m1", port="admin", reason="access"}', values: '7x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterRequestsRejected
        exp_alerts: []
  - name: ArbiterMemberDown does not fire during maintenance of the member
    interval: 10s
    input_series:
      - {series: 'ha_member_up{group="shop", member="b", site="north", instance="m1"}', values: '0x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterMemberDown
        exp_alerts: []
  - name: ArbiterAgentDown does not fire during maintenance of the member
    interval: 10s
    input_series:
      - {series: 'up{job="ha-agent", instance="db1"}', values: '1x3 0x27'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="db1"}', values: '0x3 _x27'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentDown
        exp_alerts: []
  - name: ArbiterServerUnhealthy does not fire during maintenance of the member
    interval: 10s
    input_series:
      - {series: 'ha_server_state{group="shop", member="b", state="hung"}', values: '1x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterServerUnhealthy
        exp_alerts: []
  - name: ArbiterReplicationLagHigh does not fire during maintenance of the member
    interval: 10s
    input_series:
      - {series: 'ha_replication_lag_seconds{group="shop", member="b"}', values: '60x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterReplicationLagHigh
        exp_alerts: []
  - name: ArbiterAgentProblems does not fire during maintenance of the member
    interval: 10s
    input_series:
      - {series: 'ha_agent_problems{group="shop", member="b", code="DISK_FULL", severity="warning"}', values: '1x30'}
      - {series: 'ha_member_downtime{group="shop", member="b", instance="m1"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 4m
        alertname: ArbiterAgentProblems
        exp_alerts: []
  - name: runbook links move to another master when theirs goes down
    interval: 10s
    input_series:
      - {series: 'up{job="ha-master", instance="m1:7301"}', values: '1x5 0x24'}
      - {series: 'up{job="ha-master", instance="m2:7301"}', values: '0x5 1x24'}
    promql_expr_test:
      - expr: arbiter:runbook:info
        eval_time: 30s
        exp_samples:
          - {labels: 'arbiter:runbook:info{url="http://m1:7301/docs/how-to/troubleshooting.md"}', value: 1}
      - expr: arbiter:runbook:info
        eval_time: 70s
        exp_samples:
          - {labels: 'arbiter:runbook:info{url="http://m2:7301/docs/how-to/troubleshooting.md"}', value: 1}
  - name: runbook links use HTTPS if the masters have certificates
    interval: 10s
    input_series:
      - *master
      - {series: 'ha_certificate_expiry_timestamp_seconds{job="ha-master", instance="m1:7301"}', values: '9000000x30'}
    promql_expr_test:
      - expr: arbiter:runbook:info
        eval_time: 1m
        exp_samples:
          - {labels: 'arbiter:runbook:info{url="https://m1:7301/docs/how-to/troubleshooting.md"}', value: 1}
