# The masters of compose.yaml. They have fixed addresses, because clients use them as DNS servers.
cluster-id: compose
name: ${env:HOSTNAME}
masters:
  master-1: {raft: "master-1:7101", agents: "master-1:7201", admin: "master-1:7301", site: north}
  master-2: {raft: "master-2:7101", agents: "master-2:7201", admin: "master-2:7301", site: south}
  master-3: {raft: "master-3:7101", agents: "master-3:7201", admin: "master-3:7301", site: west}
data-directory: /var/lib/ha-arbiter/raft
audit-file: /var/lib/ha-arbiter/audit.jsonl
tls:
  certificate: /run/credentials/${env:HOSTNAME}.crt
  key: /run/credentials/${env:HOSTNAME}.key
  ca: /run/credentials/ca.crt
  revoked-serials-file: /run/credentials/revoked-serials
# For the first start. Afterwards, use hactl config set.
initial-settings:
  access: {certificates: {admin: admin}, anonymous-metrics: true}
  # The agent's image lacks the tools that export a diverged member's transactions.
  rebuild: {policy: manual}
  console:
    address: https://localhost:${env:CONSOLE_PORT}
    links: {Grafana: "http://localhost:${env:GRAFANA_PORT}/d/ha-arbiter?var-group={group}"}
  dns:
    zone: db.test
    listen: {master-1: ["${env:NETWORK}.11:53"], master-2: ["${env:NETWORK}.12:53"], master-3: ["${env:NETWORK}.13:53"]}
