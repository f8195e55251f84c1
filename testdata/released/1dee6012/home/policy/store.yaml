# The credentials last 100 years or more, so that the tests can log in with the stored ones. The limits, the literal, the queue, "never",
# "manage: all" and the consumer's name are forms that 90d63bd0 cannot read.
policy: store
accounts:
  main: {connections: 50, disk: 64MiB, memory: 0, streams: 5, consumers_per_stream: 10}
streams:
  ORDERS: {subjects: "orders.>"}
  NEWS: {subjects: "news.>"}
profiles:
  web:
    expires: 36500d
    publish: "orders.*.{user}"
  billing:
    expires: never
    consume: {stream: ORDERS, filter: "orders.paid.>", consumer: billing__paid, create: false}
    subscribe: {subject: {literal: '{"cmd":"sum"}'}, queue: adders}
  press:
    expires: 36500d
    consume: {stream: NEWS, filter: news.public}
  ops:
    expires: 36500d
    manage: all
users:
  web: [alice, bob]
  billing: [eu1]
  press: [desk]
  ops: [main]
