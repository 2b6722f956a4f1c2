# Nacos 3. It can return 200 while it is not ready, so the body is checked too.
#   hactl endpoint set nacos --file nacos-3.yaml --reason "..."
check:
  kind: http
  port: 8848
  path: /nacos/v3/admin/core/state/readiness
  expected-status: 200
  expected-body: '"data":"ok"'
endpoints:
  nacos-1: {address: 192.0.2.11}
  nacos-2: {address: 192.0.2.12}
  nacos-3: {address: 192.0.2.13}
