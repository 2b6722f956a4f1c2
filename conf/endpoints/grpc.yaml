# gRPC servers that implement grpc.health.v1.Health.
#   hactl endpoint set cart --file grpc.yaml --reason "..."
check:
  kind: grpc  # experimental
  port: 50051
  service: shop.Cart # omit it to check the whole server
  tls: false
endpoints:
  cart-1: {address: 192.0.2.11}
  cart-2: {address: 192.0.2.12}
