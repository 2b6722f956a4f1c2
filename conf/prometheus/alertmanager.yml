# Routing: warnings by email, critical alerts by email, chat and SMS, and info alerts by chat. Replace the addresses;
# check with: amtool check-config alertmanager.yml
global:
  smtp_smarthost: mail.example.com:587
  smtp_from: ha-arbiter@example.com
  smtp_auth_username: ha-arbiter
  smtp_auth_password_file: /etc/prometheus/smtp-password

route:
  receiver: mail
  # One notification per group, and one for alerts about the arbiter itself (no group).
  group_by: [group]
  group_wait: 5s
  group_interval: 1m
  repeat_interval: 4h
  routes:
    - matchers: [severity="critical"]
      receiver: on-call
      group_wait: 0s
      repeat_interval: 30m
    - matchers: [severity="info"]
      receiver: chat
      repeat_interval: 24h

inhibit_rules:
  # Without a leader, the other alerts are consequences or cannot be evaluated.
  - source_matchers: [alertname="ArbiterNoLeader"]
    target_matchers: [alertname=~"ArbiterGroup.*|ArbiterSwitch.*|ArbiterMember.*|ArbiterCannotFailOver"]
  # A site outage sends one notification instead of one per group.
  - source_matchers: [alertname="ArbiterMassFailure"]
    target_matchers: [alertname=~"ArbiterGroupWithoutPrimary|ArbiterCriticalProblem|ArbiterMember.*|ArbiterAgent.*"]
  - source_matchers: [alertname="ArbiterGroupWithoutPrimary"]
    target_matchers: [alertname=~"ArbiterCannotFailOver|ArbiterDnsPending"]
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
        max_alerts: 1
