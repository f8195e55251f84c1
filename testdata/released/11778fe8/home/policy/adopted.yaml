# "as_found" and "login" are forms that 1dee6012 cannot read.
policy: store
accounts: [STORE]
streams:
  ORDERS: {subjects: "orders.>"}
profiles:
  web:
    publish: "orders.*.{user}"
  ops:
    as_found: {}
users:
  web: {alice: {login: app}}
  ops: {admin: {login: admin}}
