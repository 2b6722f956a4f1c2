# Created by ha-master. You may edit it; docs/reference/configuration.md lists all keys.
cluster-id: example
timing:
  profile: wan
initial-settings:
  dns:
    zone: db.example
name: m3
masters:
  m3:
    raft: 10.0.0.3:7101
    agents: 10.0.0.3:7201
    admin: 10.0.0.3:7301
    join: 10.0.0.3:7501
    sentinel: 10.0.0.3:7601
    site: north
data-directory: /var/lib/ha-arbiter/master/raft
audit-file: /var/lib/ha-arbiter/master/audit.jsonl
tls:
  directory: /var/lib/ha-arbiter/master/tls
