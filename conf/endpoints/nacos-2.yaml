# Nacos 2. Do not use the /v2/ path, which returns 200 while the server is not ready.
#   hactl endpoint set nacos --file nacos-2.yaml --reason "..."
check:
  kind: http
  port: 8848
  path: /nacos/v1/console/health/readiness
  expected-status: 200
endpoints:
  nacos-1: {address: 192.0.2.11}
  nacos-2: {address: 192.0.2.12}
  nacos-3: {address: 192.0.2.13}
