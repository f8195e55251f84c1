# Rows of a workflow run (§14). A driver's credential covers one takeover: one subject and one replay durable. The standing profile
# run-records writes its records (Choice 14).

- id: RUN-APPEND
  profile: run-driver
  publish: "{P}.wfj.{runId}"             # exact subject: a driver never appends to another run's journal
  class: mediated
  residuals: [JOURNAL-FORGE, EXHAUST, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§14.6; §14.4"

- id: RUN-REPLAY
  profile: run-driver
  consume:
    durable: wfjD
    verbs: [create, info, next, ack, delete]
  class: mediated
  residuals: [EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§14.6; §14.4"

- id: RUN-RECORDS
  profile: run-records
  each: ["['run.{endpoint}.*', 'notice.{endpoint}.*.*.*', 'migration.{endpoint}.*.*'] as key", "[spec, status] as half"]
  kv:
    bucket: records
    put: "{key}.{half}"
  class: mediated
  residuals: [RUN-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§14.6; §14.3; §14.5; §13.7"

- id: RUN-ANSWERS
  profile: run-records
  kv:
    bucket: records
    put: "answer.{endpoint}.*.*"
  class: mediated
  residuals: [RUN-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§14.6; §14.5; §13.7"

- id: RUN-RECORDS-GET
  profile: run-records
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads; §14.6"

- id: RUN-PURGE
  profile: run-purger
  stream:
    stream: WFJ
    verbs: [purge]
  class: mediated
  residuals: [PURGE-JOURNALS, REDIRECT-API]
  cite: "§14.4 Retirement"
