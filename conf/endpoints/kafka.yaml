# Kafka brokers, for bootstrap.servers. The listener must not require SASL. Brokers pass without the controllers' quorum,
# so use kafka-controller.yaml too.
#   hactl endpoint set kafka --file kafka.yaml --reason "..."
check:
  kind: kafka  # experimental
  port: 9092
endpoints:
  broker-1: {address: 192.0.2.11}
  broker-2: {address: 192.0.2.12}
  broker-3: {address: 192.0.2.13}
