streams:
  SHIPMENTS: {subjects: shipments.>, retention: workqueue}

buckets:
  stock: {}

sets:
  check-stock:
    request: stock.check

profiles:
  inventory:
    sets: [service, follow-orders]
    serve: stock.check
    kv: {bucket: stock, do: [read, write]}
  dispatcher:
    sets: [service, follow-orders, check-stock]
    publish: shipments.new
  packer:
    sets: service
    consume: {stream: SHIPMENTS, create: false, ack_wait: 5m}
    publish: parcels.sent
  tracker:
    sets: service
    subscribe: parcels.sent

users:
  inventory: [main]
  dispatcher: [main]
  packer: [main]
  tracker: [main]

environments:
  prod:
    users:
      packer: [north, south]
