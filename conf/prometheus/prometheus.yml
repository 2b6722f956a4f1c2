# Discovers and scrapes all masters and agents. Replace the addresses of the masters and of Alertmanager (docs/how-to/monitoring.md).
# rules.yml depends on the job names, and on these intervals to page within 30 s.
global:
  scrape_interval: 5s
  scrape_timeout: 3s
  evaluation_interval: 5s

rule_files: [rules.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["10.0.0.30:9093"]

scrape_configs:
  - job_name: ha-master
    scheme: https
    tls_config: &tls {ca_file: ha-arbiter-ca.crt}
    # The discovery of Prometheus 2.42 has no default for the type.
    authorization: &token {type: Bearer, credentials_file: ha-arbiter.token}
    # Each master lists all targets. With several, discovery also works if Prometheus starts while one is down.
    http_sd_configs: &masters
      - {url: "https://10.0.1.11:7301/v1/targets", refresh_interval: 15s, tls_config: *tls, authorization: *token}
      - {url: "https://10.0.2.11:7301/v1/targets", refresh_interval: 15s, tls_config: *tls, authorization: *token}
      - {url: "https://10.0.3.11:7301/v1/targets", refresh_interval: 15s, tls_config: *tls, authorization: *token}
    relabel_configs:
      - {source_labels: [job], regex: ha-master, action: keep}
  # A job of its own, so that the token is never sent to a database host.
  - job_name: ha-agent
    http_sd_configs: *masters
    # Far above what an agent exports, so that one host cannot exhaust Prometheus' memory.
    sample_limit: 1000
    body_size_limit: 1MB
    relabel_configs:
      - {source_labels: [job], regex: ha-agent, action: keep}
    # An agent can pose neither as a master nor as another member: the masters' labels replace its own.
    metric_relabel_configs:
      - {source_labels: [__name__], regex: "ha_(agent|certificate|lease|replication|requests|server|sync|virtual_ip)_.+", action: keep}
      - {regex: exported_.+, action: labeldrop}
