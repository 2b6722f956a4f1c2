# The RocketMQ brokers with one brokerName. List all of them: ENDPOINT_NO_LEADER is reported if none is the primary.
#   hactl endpoint set broker-a --file rocketmq-broker.yaml --reason "..."
check:
  kind: rocketmq-broker  # experimental
  port: 10911
endpoints:
  broker-1: {address: 192.0.2.11}
  broker-2: {address: 192.0.2.12}
