# The agent and the watchdog beside a Redis container.
group: redis
member: ${env:HOSTNAME}
site: ${env:SITE}
address: ${env:HOSTNAME}:6380       # TLS, for replicas and agents; clients use port 6379
agent-address: ${env:HOSTNAME}:7401
masters: ["master-1:7201", "master-2:7201", "master-3:7201"]
state-directory: /var/lib/ha-arbiter/agent
metrics: 0.0.0.0:9101
health: 0.0.0.0:9201
tls:
  certificate: /run/credentials/${env:HOSTNAME}.crt
  key: /run/credentials/${env:HOSTNAME}.key
  ca: /run/credentials/ca.crt
  revoked-serials-file: /run/credentials/revoked-serials
engine: redis
server:
  socket: /data/redis.sock
  data-directory: /data
  credentials-file: /run/credentials/agent.yaml
  tls:
    certificate: /run/credentials/${env:HOSTNAME}.crt
    key: /run/credentials/${env:HOSTNAME}.key
    ca: /run/credentials/ca.crt
