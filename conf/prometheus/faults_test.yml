# Tests which faults page, and when: promtool test rules faults_test.yml
# Each fault begins just after the scrape at 20 s. A failed scrape makes its series stale, and '_' is one that has not timed out yet.
rule_files: [rules.yml]
evaluation_interval: 1s
tests:
  - name: a failover after a power-off pages nobody, although the dead host's last sample lingers and the group cannot fail over again
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x4 _ _ _ stale'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 _ _ _ stale'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x4 _ _ _ stale'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x4 1x19'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x4 1x19'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0 1x18'}
      - {series: 'ha_group_candidates{group="shop"}', values: '2x4 0x19'}
      - {series: 'ha_problems{group="shop", code="TOO_FEW_REPLICAS", severity="critical"}', values: '_x5 1x19'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
      - expr: count by (alertname) (last_over_time(ALERTS{severity="warning", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples:
          - {labels: '{alertname="ArbiterCannotFailOver"}', value: 1}
  - name: a reboot of the primary with a failover of 10 s pages nobody
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x4 stale _x11 0x7'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 stale _x11 0x7'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x4 stale _x11 1x7'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x6 1x17'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x6 1x17'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0 0 1x17'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
  - name: switchovers of one group after another page nobody
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x4 0 1x18'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 0 1x18'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x3 1 1 0x18'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x3 1 1 0x18'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0 1x18'}
      - {series: 'ha_groups{state="switching"}', values: '0x4 1x19'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
  - name: the loss of the leader pages nobody
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x7 0x16'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x4 _ _ _ stale'}
      - {series: 'up{job="ha-master", instance="m2"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m2"}', values: '0x5 1x18'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 _ _ _ stale'}
      - {series: 'ha_group_writable{group="shop", instance="m2"}', values: '_x6 1x18'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_dns_pending{group="shop"}', values: '0x24'}
      - {series: 'ha_dns_server_groups_behind{server="m1:53"}', values: '0x5 1x18'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
      - expr: count by (alertname) (last_over_time(ALERTS{severity="warning", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples:
          - {labels: '{alertname="ArbiterMasterDown"}', value: 1}
          - {labels: '{alertname="ArbiterDnsServerBehind"}', value: 1}
  - name: a primary that only the leader cannot reach pages nobody
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0x19'}
      - {series: 'ha_group_primary{group="shop", member="a", instance="m1"}', values: '1x24'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
  - name: a replica that claims to serve writes does not silence the page
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0x19'}
      - {series: 'ha_group_primary{group="shop", member="a", instance="m1"}', values: '1x24'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterGroupWithoutPrimary"}', value: 1}
  - name: a primary that is not replaced pages, in time for group_wait
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x4 stale'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 stale'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x4 stale'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x24'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0x19'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterGroupWithoutPrimary"}', value: 1}
  - name: blocked writes on a writable primary page
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 0x19'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0x19'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterGroupWithoutPrimary"}', value: 1}
  - name: a group that cannot write pages although all masters are down
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x4 0x19'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x4 stale'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 stale'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x4 0x19'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x4 0x19'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x24'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
      - {series: 'ha_server_writable{group="cart", member="a", instance="cart-a"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="cart", member="a", instance="cart-a"}', values: '1x24'}
      - {series: 'ha_server_state{group="cart", member="a", instance="cart-a", state="running"}', values: '1x24'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterGroupWithoutPrimary"}', value: 1}
          - {labels: '{alertname="ArbiterNoLeader"}', value: 1}
  - name: a lost site whose groups fail over pages nobody, and its alert precedes those that it inhibits
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0 1x18'}
      - {series: 'ha_group_writable{group="cart", instance="m1"}', values: '1x4 0 1x18'}
      - {series: 'ha_member_up{group="shop", member="a", site="north"}', values: '1x4 0x19'}
      - {series: 'ha_member_up{group="cart", member="a", site="north"}', values: '1x4 0x19'}
      - {series: 'ha_mass_failure_suspected', values: '0x4 1 0x18'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 110s
        exp_samples: []
      - expr: count by (alertname) (last_over_time(ALERTS{severity="warning", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterSiteDown"}', value: 1}
  - name: a hook that keeps failing after a failover pages
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0 1x18'}
      - {series: 'ha_problems{group="shop", code="HOOK_FAILED", severity="critical"}', values: '_x6 1x18'}
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 110s
        exp_samples:
          - {labels: '{alertname="ArbiterCriticalProblem", code="HOOK_FAILED"}', value: 1}
  - name: two writable servers page
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_server_state{group="shop", member="a", instance="shop-a", state="running"}', values: '1x24'}
      - {series: 'ha_server_writable{group="shop", member="b", instance="shop-b"}', values: '0x4 1x19'}
      - {series: 'ha_server_serves_writes{group="shop", member="b", instance="shop-b"}', values: '0x24'}
      - {series: 'ha_server_state{group="shop", member="b", instance="shop-b", state="running"}', values: '1x24'}
    promql_expr_test:
      - expr: count by (alertname) (last_over_time(ALERTS{severity="critical", alertstate="firing"}[5m]))
        eval_time: 40s
        exp_samples:
          - {labels: '{alertname="ArbiterSplitBrain"}', value: 1}
  - name: critical problems alert if only the leader considers the group unwritable, as after a restore
    interval: 5s
    input_series:
      - {series: 'up{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_master_leader{job="ha-master", instance="m1"}', values: '1x24'}
      - {series: 'ha_group_writable{group="shop", instance="m1"}', values: '1x4 0x19'}
      - {series: 'ha_server_serves_writes{group="shop", member="a", instance="shop-a"}', values: '1x24'}
      - {series: 'ha_group_primary{group="shop", member="a", instance="m1"}', values: '1x24'}
      - {series: 'ha_problems{group="shop", code="SPLIT_BRAIN", severity="critical"}', values: '_x5 1x19'}
      - {series: 'ha_problems{group="shop", code="LOG_BEHIND_AGENTS", severity="critical"}', values: '_x5 1x19'}
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 110s
        exp_samples:
          - {labels: '{alertname="ArbiterCriticalProblem", code="SPLIT_BRAIN"}', value: 1}
          - {labels: '{alertname="ArbiterAtRisk", code="LOG_BEHIND_AGENTS"}', value: 1}
