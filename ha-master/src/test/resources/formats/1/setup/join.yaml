# Created by ha-master. You may edit it; docs/reference/configuration.md lists all keys.
cluster-id: example
timing:
  profile: normal
tls:
  directory: /var/lib/ha-arbiter/master/tls
name: m2
masters:
  m2:
    raft: 10.0.0.2:7101
    agents: 10.0.0.2:7201
    admin: 10.0.0.2:7301
    join: 10.0.0.2:7501
    sentinel: 10.0.0.2:7601
data-directory: /var/lib/ha-arbiter/master/raft
audit-file: /var/lib/ha-arbiter/master/audit.jsonl
