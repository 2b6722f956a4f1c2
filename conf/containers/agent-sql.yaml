# The agent and the watchdog beside a MySQL or MariaDB container.
group: ${env:ENGINE}
member: ${env:HOSTNAME}
site: ${env:SITE}
address: ${env:HOSTNAME}:3306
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
engine: ${env:ENGINE}
server:
  socket: /var/lib/mysql/mysql.sock
  data-directory: /var/lib/mysql
  credentials-file: /run/credentials/agent.yaml
  replication-credentials-file: /run/credentials/replication.yaml
  replication-ca-file: /run/credentials/ca.crt
