streams:
  ORDERS:
    name: "ORDERS_{space}"
    subjects: ["{P}.order.>"]
    deny_delete: true
    owners:
      write: [buyer]
      read: [clerk]
consumers:
  packing:
    name: packing
    stream: ORDERS
    filter: "{P}.order.>"
    standing: true
    max_deliver: -1
    ack: explicit
