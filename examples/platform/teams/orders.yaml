streams:
  ORDERS:
    subjects: orders.events.>
    max_age: 1d
    republish: {src: orders.events.>, dest: orders.live.>}

buckets:
  carts: {ttl: 24h}

sets:  # what this team offers to the others
  place-orders:
    request: orders.create
  follow-orders:
    consume: {stream: ORDERS, filter: orders.events.placed}  # each profile gets a consumer of its own name

profiles:
  storefront:
    sets: [service, place-orders, check-stock]
    request: carts.>
    subscribe: orders.live.>
  cart:
    sets: service
    serve: carts.>
    kv: {bucket: carts, do: [read, write]}
  checkout:
    sets: [service, check-stock, take-payments]
    serve: orders.create
    publish: orders.events.>
  mailer:
    sets: [service, follow-orders]

users:
  storefront: [main]
  cart: [main]
  checkout: [main]
  mailer: [main]

tests:
  storefront:
    can: request orders.create
    cannot: [publish orders.live.>, read PAYMENTS]

environments:
  prod:
    streams:
      ORDERS: {max_age: 30d}
    users:
      storefront: [eu, us]
