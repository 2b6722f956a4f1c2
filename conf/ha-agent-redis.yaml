# The agent beside one Redis server: scripts/ha-agent --config ha-agent-redis.yaml
# What is about the server; every other key is as in ha-agent.yaml.

group: cache-0001                   # the replicated database; becomes part of its DNS names
member: cache-0001-a                # this server, unique in its group
site: north                         # the data centre
address: "10.0.1.21:6379"           # where clients, replicas and the agent reach the server; with 'tls' below its TLS port
agent-address: "10.0.1.21:7401"     # where the agents of the group's other members reach this one

masters: ["10.0.1.11:7201", "10.0.2.11:7201", "10.0.3.11:7201"]
state-directory: /var/lib/ha-arbiter/agent
metrics: "127.0.0.1:9101"
#health: "10.0.1.21:9201"            # load balancers ask here for /primary, /replica and others; leave out for none

timing: {profile: normal}           # the same as the masters'

engine: redis                       # Redis 7.0 or newer, or Valkey
server:
  credentials-file: /etc/ha-arbiter/agent-credentials.yaml          # 'user:' and 'password:', readable by its owner only
  # replication-credentials-file: /etc/ha-arbiter/replication-credentials.yaml   # sets masteruser and masterauth; else they
  #                                 # stand in the configuration of every server
  # socket: /run/redis/redis-server.sock   # its 'unixsocket': the process is found by it. Without, one that has never answered
  #                                 # this agent can't be fenced; and needed where the server has pids of its own (a container)
  # data-directory: /var/lib/redis  # its 'dir', as the agent sees it. With an append-only file a small file is written there each
  #                                 # second, to see that the disk answers
  # busy-timeout-millis: 10000      # a server that is at work and answers nothing for so long counts as hung
  # disk-timeout-millis: 6000       # a small write that takes longer means that the disk hangs
  # tls:                            # the agent's connections to the server are encrypted
  #   certificate: /etc/ha-arbiter/redis-client.crt
  #   key: /etc/ha-arbiter/redis-client.key
  #   ca: /etc/ha-arbiter/redis-ca.crt
  #   verify-host: true             # the server's certificate names the host of 'address'
