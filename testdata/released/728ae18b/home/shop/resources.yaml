streams:
  EVENTS:
    name: "EVENTS_{space}"
    subjects: ["{P}.events.>"]
    max_age: 30d
    update: true
