# The credentials last 100 years, so that the tests can log in with the stored ones.
policy: store
profiles:
  web:
    expires: 36500d
    publish: "orders.*.{user}"
users:
  web: [alice, bob]
