# The agent beside one node of an Elasticsearch cluster: scripts/ha-agent --config ha-agent-elasticsearch.yaml
# Every node of every cluster has one. What is about the cluster; every other key is as in ha-agent.yaml. See docs/elasticsearch.md.

group: orders                       # the primary cluster with its backup; becomes part of its DNS names
member: north                       # this cluster, unique in its group: the same beside each of its nodes
site: north                         # the data centre
address: "10.0.1.31:9200"           # where this node serves clients, and the agent: the address in DNS, so the port is the same everywhere
agent-address: "10.0.1.31:7401"     # where the agents of the group's other clusters reach this one

masters: ["10.0.1.11:7201", "10.0.2.11:7201", "10.0.3.11:7201"]
state-directory: /var/lib/ha-arbiter/agent
metrics: "127.0.0.1:9101"
#health: "10.0.1.31:9201"            # load balancers ask here for /primary, /replica and others; leave out for none

timing: {profile: normal}           # the same as the masters'

engine: elasticsearch               # Elasticsearch 8 or newer
server:
  aliases: [orders]                 # the names through which clients write; closed on every cluster but the primary
  # checkpoint-index: ha-checkpoint # where the stream's consumer writes down how far it is
  # credentials-file: /etc/ha-arbiter/agent-credentials.yaml   # 'user:' and 'password:', where the cluster has security
  # ca-file: /etc/ha-arbiter/elasticsearch-ca.crt   # nodes speak HTTPS: who issues their certificates, which name the host of 'address'
  # probe-timeout-millis: 1500      # a node that has answered nothing for so long hangs
  # election-timeout-millis: 6000   # a cluster without an elected node for so long hangs
