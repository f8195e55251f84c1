streams:
  EVENTS:
    name: "EVENTS_{space}"
    subjects: ["{P}.events.>"]
    update: true
    owners: {write: [writer], read: [reader], code: C002, was: [C003]}

families:
  alarms:
    subjects: ["{P}.alarm.>"]
    write: [writer]
    read: [reader]

consumers:
  eventsD:
    name: "events_{user}"
    stream: EVENTS
    filter: "{P}.events.>"
    ack: explicit
