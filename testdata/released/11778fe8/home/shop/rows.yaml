# The ownership matrix: one row per operation. What no row grants is refused.

- id: EVENT-POST
  profile: writer
  each: [topics as topic]         # one grant per element of the parameter
  publish: "{P}.events.{user}.{topic}"

- id: EVENT-CONSUME
  profile: reader
  consume: {durable: eventsD, verbs: [create, info, next, ack]}

- id: SETTINGS-READ
  profile: reader
  kv: {bucket: settings, get: "=defaults"}
