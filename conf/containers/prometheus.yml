# Prometheus in compose.yaml. rules.yml depends on the job names.
global: {scrape_interval: 5s, evaluation_interval: 5s}
rule_files: [/etc/ha-arbiter/prometheus/rules.yml]
scrape_configs:
  - job_name: ha-master
    scheme: https
    tls_config: {ca_file: /run/credentials/ca.crt}
    static_configs:
      - targets: ["master-1:7301", "master-2:7301", "master-3:7301"]
  - job_name: ha-agent
    static_configs:
      - targets: ["mysql-1:9101", "mysql-2:9101", "mysql-3:9101", "redis-1:9101", "redis-2:9101", "redis-3:9101"]
