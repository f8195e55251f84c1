# The credentials last 100 years, so that the tests can log in with the stored ones.
policy: store
streams:
  ORDERS: {subjects: "orders.>"}
buckets:
  sessions: {}
profiles:
  web:
    expires: 36500d
    publish: "orders.*.{user}"
    kv: {bucket: sessions, keys: "{user}.>", do: [read, write]}
  billing:
    expires: 36500d
    consume: {stream: ORDERS, filter: "orders.paid.>", create: false}
users:
  web: [alice, bob, carol]
  billing: [eu1]
