# Written by 'ha-agent join', and removed by 'ha-agent leave'.
# After a change, run: systemctl reload ha-agent@shop.service
group: shop
member: db1
site: default
address: 10.0.0.11:6379
agent-address: 10.0.0.11:7401
health: 10.0.0.11:9201
metrics: 10.0.0.11:9101
masters:
- 10.0.0.1:7201
- 10.0.0.2:7201
- 10.0.0.3:7201
state-directory: /var/lib/ha-arbiter/agent-shop
engine: redis
server:
  renamed-commands:
    CONFIG: b840fc02
  socket: /run/redis/redis-server.sock
  tls:
    certificate: /etc/redis/redis.crt
    key: /etc/redis/redis.key
    ca: /etc/redis/ca.crt
    verify-host: false
  data-directory: /var/lib/redis
  credentials-file: /etc/ha-arbiter/joined/shop/agent-credentials.yaml
  managed-replication-user: ha_repl
  stop-command: /usr/lib/ha-arbiter/agent/bin/ha-agent helper shop stop
  start-command: /usr/lib/ha-arbiter/agent/bin/ha-agent helper shop start
  configure-command: /usr/lib/ha-arbiter/agent/bin/ha-agent helper shop configure
timing: {profile: normal}
tls: {directory: /var/lib/ha-arbiter/agent-shop/tls}
