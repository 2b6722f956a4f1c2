apiVersion: 1
providers:
  - {name: HA Arbiter, type: file, options: {path: /etc/ha-arbiter/grafana}}
