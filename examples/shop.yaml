# A shop: customers place orders and keep a cart. None of them sees the answers, cart or invoices of another.
#
#   cotalctl apply shop.yaml
#   cotalctl mint web --set user=alice -o web.creds
policy: shop
streams:
  ORDERS:   {subjects: orders.events.>, max_age: 30d}
  INVOICES: {subjects: billing.events.>, max_age: 365d}
buckets:
  sessions: {ttl: 24h}
profiles:
  orders:
    publish: orders.events.created
    serve: orders.create                  # may answer the profiles that request it
  billing:
    consume: {stream: ORDERS, filter: orders.events.created}   # with a durable consumer named billing
    publish: billing.events.*.invoiced
  web:
    request: orders.create
    kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}
    subscribe: billing.events.{user}.>    # {user} is set for each credential
tests:                                    # apply refuses the policy if one of these fails
  web.alice:
    can: [request orders.create, subscribe billing.events.alice.>]
    cannot: [subscribe billing.events.bob.>, subscribe orders.create]
  orders:
    cannot: [subscribe billing.events.>]
