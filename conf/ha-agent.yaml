# The agent beside one database server: scripts/ha-agent --config ha-agent.yaml
# What most need; every key, with its default: docs/configuration.md (/usr/share/doc/ha-arbiter-agent).
# Relative paths count from this file's directory.

group: shard-0001                   # the replicated database; becomes part of its DNS names
member: shard-0001-a                # this server, unique in its group
site: north                         # the data centre
address: "10.0.1.21:3306"           # where clients and replicas reach the server
agent-address: "10.0.1.21:7401"     # where the agents of the group's other members reach this one
# client-eviction-millis: 40000     # a former primary disconnects its clients for this long; longer than any client caches a name
# electable: true                   # false: never promoted automatically

masters: ["10.0.1.11:7201", "10.0.2.11:7201", "10.0.3.11:7201"]   # every master's 'agents' address
state-directory: /var/lib/ha-arbiter/agent
metrics: "127.0.0.1:9101"           # Prometheus; leave out for none
#health: "10.0.1.21:9201"            # load balancers ask here for /primary, /replica and others; leave out for none

timing: {profile: normal}           # the same as the masters'

engine: mysql                       # mysql (8.4 or newer) | mariadb (10.11 or newer)
server:
  socket: /run/mysqld/mysqld.sock   # may belong to systemd (mariadb.socket) or to a proxy
  data-directory: /var/lib/mysql    # a small file is written there each second, to see that the disk answers
  credentials-file: /etc/ha-arbiter/agent-credentials.yaml          # 'user:' and 'password:', readable by its owner only
  replication-credentials-file: /etc/ha-arbiter/replication-credentials.yaml
  # replication-ca-file: /etc/mysql/ca.pem   # who signs the servers' certificates; the server and the agent read it. A replica then follows nobody else
  # replication-tls: disabled       # for connections to a source that the agent sets up anew; without it as the server has it
  # busy-timeout-millis: 10000      # a server that is at work and answers nothing for so long counts as hung
  # disk-timeout-millis: 6000       # a small write that takes longer means that the disk hangs
  # tools-directory: /opt/mysql/bin # where mysqlbinlog, or mariadb-binlog, mariadb-backup and mbstream are, before PATH
  # To rebuild a member whose history has parted (docs/getting-started.md). MySQL's ends by itself and needs at most the second:
  # stop-command: systemctl stop mariadb
  # start-command: systemctl start mariadb
  # manage-events: true             # enable scheduled events on a new primary; see docs/server-changes.md
  # backup-port: 7404               # MariaDB: where this agent hands out copies of its server, at the host of 'address'; the same
  #                                 # in the whole group

# tls:                              # mutual TLS with the masters and the agents of the group; docs/security.md
#   certificate: /etc/ha-arbiter/shard-0001-a.crt   # must name ha-arbiter://members-eu/agent/shard-0001/shard-0001-a
#   key: /etc/ha-arbiter/shard-0001-a.key           # renewed files are taken without a restart
#   ca: /etc/ha-arbiter/ca.crt
#   revoked-serials-file: /etc/ha-arbiter/revoked-serials
#   # agent-name, master-name, verify-host: as in ha-master.yaml
