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

buckets:
  settings:
    name: "settings_{space}"
    history: 1
    allow_rollup_hdrs: false      # else one key's writer could purge others
    initial:
      "=defaults": {version: 1}   # a record from the first day

consumers:
  eventsD:
    name: "events_{user}"
    stream: EVENTS
    filter: "{P}.events.>"
    ack: explicit
    ack_wait: 60s
