# RocketMQ controllers, at the port in controllerDLegerPeers.
#   hactl endpoint set rocketmq-controller --file rocketmq-controller.yaml --reason "..."
check:
  kind: rocketmq-controller  # experimental
  port: 9878
endpoints:
  controller-1: {address: 192.0.2.11}
  controller-2: {address: 192.0.2.12}
  controller-3: {address: 192.0.2.13}
