streams:
  PAYMENTS: {subjects: payments.events.>, max_age: 1d}

objects:
  invoices: {}

sets:
  take-payments:
    request: payments.charge

profiles:
  payments:
    sets: service
    serve: payments.charge
    request: fraud.score
    publish: payments.events.>
  fraud:
    sets: service
    serve: fraud.score
  invoicer:
    sets: [service, follow-orders]
    object: {bucket: invoices, do: [read, write]}
  ledger:
    sets: service
    consume: {stream: PAYMENTS, create: false, backoff: [10s, 1m, 10m], max_deliver: 10, max_ack_pending: 1}
    manage: {stream: PAYMENTS, consumer: ledger, do: reset}

users:
  payments: [main]
  fraud: [main]
  invoicer: [main]
  ledger: [main]

tests:
  fraud:
    cannot: [request payments.charge, read ORDERS]

environments:
  prod:
    streams:
      PAYMENTS: {max_age: 400d}
    profiles:
      payments: {expires: 7d}
