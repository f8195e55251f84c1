# Micro services that call each other. An operator finds them by discovery, for example with `nats service ls`.
#
#   cotalctl apply micro-services.yaml
#   cotalctl mint prices -o prices.creds
policy: services
profiles:
  prices:
    serve: {subject: prices.get, service: prices}   # service is the name that the program registers
  stock:
    serve: {subject: stock.>, service: stock}
    request: prices.get
  storefront:
    request: stock.value
  operator:
    request: $SRV.>                       # discovery only: PING, INFO and STATS
tests:
  stock:
    can: [request prices.get]
    cannot: [subscribe prices.get]
  operator:
    can: [request $SRV.PING]
    cannot: [request prices.get]
