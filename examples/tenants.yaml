# Tenants with an account each. They can use the same subjects without meeting, and share only what is exported.
#
#   cotalctl apply tenants.yaml
#   cotalctl mint acme-app -o acme.creds
policy: platform
accounts: [center, acme, globex]
exports:                                  # each export also creates the imports
  - {service: catalog.lookup, from: center, to: [acme, globex]}
  - {stream: notices.>, from: center, to: [acme, globex]}
profiles:
  catalog:
    account: center
    serve: catalog.lookup
    publish: notices.>
  acme-app:
    account: acme
    request: catalog.lookup
    subscribe: [notices.>, app.>]
    publish: app.>                        # stays inside the account acme
  globex-app:
    account: globex
    request: catalog.lookup
    subscribe: [notices.>, app.>]
    publish: app.>
tests:
  acme-app:
    can: [request catalog.lookup, subscribe notices.>]
    cannot: [subscribe catalog.lookup]
