# A ZooKeeper ensemble. If 4lw.commands.whitelist is set, it must include srvr.
#   hactl endpoint set zookeeper --file zookeeper.yaml --reason "..."
check:
  kind: zookeeper  # experimental
  port: 2181
endpoints:
  zk-1: {address: 192.0.2.11}
  zk-2: {address: 192.0.2.12}
  zk-3: {address: 192.0.2.13}
