# Routing: warnings by email, critical alerts by email, chat and SMS, and info alerts by chat. Replace the addresses;
# check with: amtool check-config alertmanager.yml
global:
  smtp_smarthost: mail.example.com:587
  smtp_from: ha-arbiter@example.com
  smtp_auth_username: ha-arbiter
  smtp_auth_password_file: /etc/prometheus/smtp-password

route:
  receiver: mail
  # One notification for everything that happens together, however many groups it affects.
  group_by: [severity]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
  routes:
    - matchers: [severity="critical"]
      receiver: on-call
      # Longer than the scrape interval, so that one fault is one page. A later fault pages as quickly as the first.
      group_wait: 7s
      group_interval: 7s
      repeat_interval: 30m
    - matchers: [alertname="ArbiterSiteDown"]
      group_by: [site]
      group_wait: 5s
    - matchers: [severity="info"]
      receiver: chat
      repeat_interval: 24h

# Only another page may inhibit a page.
inhibit_rules:
  - source_matchers: [alertname="ArbiterSiteDown"]
    target_matchers: [alertname=~"Arbiter(Member|Agent)Down"]
    equal: [site]
  # What a lost site causes in the other sites.
  - source_matchers: [alertname="ArbiterSiteDown"]
    target_matchers:
      - alertname=~"Arbiter(GroupSwitched|Cannot.*|AtRisk|MassFailure|Switch.*|MasterDown|MembersUnreachable|Agent(Problems|Disconnected)|ReplicationStopped|Dns.*Behind|Endpoint.*)"
  - source_matchers: [alertname="ArbiterMasterDown"]
    target_matchers: [code="MASTER_LINK_DOWN"]
  - source_matchers: [alertname="ArbiterGroupWithoutPrimary"]
    target_matchers: [alertname=~"ArbiterCannotFailOver|ArbiterDnsPending"]
    equal: [group]
  - source_matchers: [alertname="ArbiterSplitBrain"]
    target_matchers: [code="SPLIT_BRAIN"]
    equal: [group]
  - source_matchers: [alertname="ArbiterMemberDown"]
    target_matchers: [alertname=~"ArbiterServerUnhealthy|ArbiterReplication.*|ArbiterAgentProblems"]
    equal: [group, member]
  - source_matchers: [alertname="ArbiterNoHealthyEndpoint"]
    target_matchers: [alertname=~"ArbiterEndpoint.*"]
    equal: [group]

receivers:
  - name: mail
    email_configs:
      - to: databases@example.com
        send_resolved: true
  - name: chat
    webhook_configs:
      # A bot that accepts Alertmanager's JSON. Slack and Teams have their own receivers: slack_configs, msteams_configs.
      - url: https://chat.example.com/hooks/databases
  - name: on-call
    email_configs:
      - to: databases@example.com
        send_resolved: true
    webhook_configs:
      - url: https://chat.example.com/hooks/databases
      # A gateway that converts the same JSON to SMS.
      - url: https://sms.example.com/send?to=databases-on-call
        send_resolved: false
        max_alerts: 10
