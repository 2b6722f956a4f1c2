# Dubbo 3 providers, checked at their QoS port. That port also takes commands such as /offline, so do not enable
# qos-accept-foreign-ip: /ready is public without it.
#   hactl endpoint set dubbo --file dubbo.yaml --reason "..."
check:
  kind: http
  port: 22222
  path: /ready
  expected-status: 200
  expected-body: "true"
endpoints:
  provider-1: {address: 192.0.2.11}
  provider-2: {address: 192.0.2.12}
