# Three teams, twelve services and three environments. Each team owns one file, and no grant is written twice.
#
#   cotalctl matrix check policy.yaml
#   cotalctl diff policy.yaml --env staging --env prod
#   cotalctl apply policy.yaml --env dev
policy: platform
include: teams/*.yaml

sets:
  service:  # what every service needs
    publish: telemetry.>
    kv: flags

buckets:
  flags: {history: 5}

environments:
  dev:
    expires: 90d
    profiles:
      developer: {admin: true, expires: 12h}
  staging:
    replicas: 1
    accounts:
      main: {connections: 100}
    profiles:
      smoke-test: {sets: place-orders, expires: 1d}
    users:
      smoke-test: [ci]
  prod:
    replicas: 3
    expires: 14d
    accounts:
      main: {connections: 2000}
