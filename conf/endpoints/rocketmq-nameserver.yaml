# RocketMQ name servers. A name server passes even if no broker is registered.
#   hactl endpoint set rocketmq-nameserver --file rocketmq-nameserver.yaml --reason "..."
check:
  kind: rocketmq-nameserver  # experimental
  port: 9876
endpoints:
  names-1: {address: 192.0.2.11}
  names-2: {address: 192.0.2.12}
  names-3: {address: 192.0.2.13}
