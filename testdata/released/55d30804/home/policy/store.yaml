# The credentials last 100 years, so that the tests can log in with the stored ones.
policy: store
accounts: [STORE, OUTLET]
include: teams/*.yaml
sets:
  service: {publish: telemetry.>}
environments:
  staging:
    expires: 36500d
    streams:
      ORDERS: {placement: {tags: [ssd]}}
  prod:
    expires: 36500d
