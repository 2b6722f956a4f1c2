# Scrapes all masters' admin addresses and all agents' metrics addresses. rules.yml depends on the job names.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [rules.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["10.0.0.30:9093"]

scrape_configs:
  - job_name: ha-master
    static_configs:
      - targets: ["10.0.1.11:7301", "10.0.2.11:7301", "10.0.3.11:7301"]
  - job_name: ha-agent
    static_configs:
      - targets: ["10.0.1.21:9101", "10.0.1.22:9101", "10.0.1.23:9101"]
