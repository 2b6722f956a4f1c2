# The KRaft controllers of one Kafka cluster. List all of them: ENDPOINT_NO_LEADER is reported if none is the active controller.
#   hactl endpoint set kafka-controller --file kafka-controller.yaml --reason "..."
check:
  kind: kafka-controller  # experimental
  port: 9093
endpoints:
  controller-1: {address: 192.0.2.11}
  controller-2: {address: 192.0.2.12}
  controller-3: {address: 192.0.2.13}
