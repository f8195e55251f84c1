streams:
  ORDERS:
    subjects: [orders.>, legacy.>]
    subject_transform: {src: legacy.>, dest: orders.>}
    republish: {src: orders.>, dest: feed.>}
profiles:
  web: {sets: service, publish: "legacy.{user}"}
  screen: {subscribe: feed.>}
  billing:
    sets: service
    consume: {stream: ORDERS, create: false, ack_wait: 5m, max_deliver: 4}
  ops:
    inspect: ORDERS
    manage: [{stream: ORDERS, consumer: billing, do: reset}, {stream: ORDERS, do: create}]
users:
  web: [alice, bob]
  billing: [eu]
  ops: [olga]
