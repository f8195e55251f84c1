# yaml-language-server: $schema=./contract.schema.json
# Streams, buckets and consumer names. Keys that are not given take the broker's own defaults.

defaults:
  streams: {retention: limits, storage: file, deny_delete: true}

streams:
  EVENTS:
    name: "EVENTS_{space}"
    subjects: ["{P}.events.>"]
    max_age: 30d
    protect: [deny_delete]        # never weakened by provisioning
    update: true
    delete: true
    cite: "§2 Events"

buckets:
  settings:
    name: "settings_{space}"
    history: 1
    allow_rollup_hdrs: false      # else one key's writer could purge others
    initial:
      "=defaults": {version: 1}   # a record from the first day
    cite: "§3 Settings"
  ledger:
    name: "ledger_{space}"
    history: 5
    ttl: 0s
    initial:
      "=currency": {cents: "{cents}"}
    cite: "§4 Ledger"

consumers:
  eventsD:
    name: "events_{user}"
    stream: EVENTS
    filter: "{P}.events.>"
    pull: true
    ack: explicit
    ack_wait: 60s
    unique: "a user holds no '_'"
    cite: "§2 Events"
