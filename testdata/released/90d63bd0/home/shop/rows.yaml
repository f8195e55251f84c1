# yaml-language-server: $schema=./contract.schema.json
# The ownership matrix: one row per operation. What no row grants is refused.

- id: INBOX
  profile: "*"                    # every profile
  subscribe: "_INBOX_{connId}.>"
  class: direct
  cite: "§1 Inbox"

- id: EVENT-POST
  profile: writer
  each: [topics as topic]         # one grant per element of the parameter
  publish: "{P}.events.{user}.{topic}"
  class: direct
  residuals: [REDIRECT-ACK]
  cite: "§2 Events"

- id: EVENT-CONSUME
  profile: reader
  consume: {durable: eventsD, verbs: [create, info, next, ack]}
  class: direct
  residuals: [REDIRECT-CONSUMER, REDIRECT-API]
  cite: "§2 Events"

- id: SETTINGS-READ
  profile: reader
  kv: {bucket: settings, get: "=defaults"}
  class: direct
  residuals: [REDIRECT-GET]
  cite: "§3 Settings"

- id: LEDGER-PUT
  profile: clerk
  kv: {bucket: ledger, put: "booking.*"}
  class: mediated
  residuals: [REDIRECT-ACK]
  cite: "§4 Ledger"

- id: NIGHT-CLOSE
  profile: clerk
  when: {shift: night}
  serve: {subject: "{P}.close.*", queue: night}
  class: mediated
  cite: "§4 Ledger"

# ---- cotalctl's own -----------------------------------------------------------------------------------------------

- id: PROVISION-EVENTS
  profile: provisioner
  stream: {stream: EVENTS, verbs: [create, info, update]}
  class: mediated
  residuals: [PROVISIONING, STREAM-BODY, REDIRECT-API]
  cite: "§2 Events"

- id: PROVISION-SETTINGS
  profile: provisioner
  stream: {bucket: settings, verbs: [create, info]}
  class: mediated
  residuals: [PROVISIONING, STREAM-BODY, REDIRECT-API]
  cite: "§3 Settings"

- id: PROVISION-SETTINGS-PUT
  profile: provisioner
  kv: {bucket: settings, put: "=defaults"}
  class: mediated
  residuals: [REDIRECT-ACK]
  cite: "§3 Settings"

- id: PROVISION-SETTINGS-GET
  profile: provisioner
  read: {bucket: settings, how: msg-get, why: fencing}
  class: mediated
  residuals: [PROVISIONING, REDIRECT-API]
  cite: "§3 Settings"

- id: PUSH-CLAIMS
  profile: pusher
  each: ["['CLAIMS.UPDATE', 'ACCOUNT.*.CLAIMS.LOOKUP'] as what"]
  system: {request: "{what}"}
  class: mediated
  residuals: [REDIRECT-SYS]
  cite: "§1 Accounts"

- id: DOCTOR-PING
  profile: doctor
  each: ["[VARZ, ROUTEZ] as what"]
  system: {request: "SERVER.PING.{what}"}
  class: mediated
  residuals: [REDIRECT-SYS]
  cite: "§1 Accounts"

- id: PROVISION-LEDGER
  profile: provisioner
  stream: {bucket: ledger, verbs: [create, info]}
  class: mediated
  residuals: [PROVISIONING, STREAM-BODY, REDIRECT-API]
  cite: "§4 Ledger"

- id: PROVISION-LEDGER-PUT
  profile: provisioner
  kv: {bucket: ledger, put: "=currency"}
  class: mediated
  residuals: [REDIRECT-ACK]
  cite: "§4 Ledger"

- id: PROVISION-LEDGER-GET
  profile: provisioner
  read: {bucket: ledger, how: msg-get, why: fencing}
  class: mediated
  residuals: [PROVISIONING, REDIRECT-API]
  cite: "§4 Ledger"

- id: PROVISION-CUSTOMER
  profile: provisioner
  when: {user: present}
  consume: {durable: eventsD, verbs: [create, info, delete]}
  class: mediated
  residuals: [REDIRECT-PUSH, REDIRECT-API]
  cite: "§2 Events"

- id: PROVISION-CUSTOMER-PUT
  profile: provisioner
  kv: {bucket: settings, put: "customer.*"}
  class: mediated
  residuals: [REDIRECT-ACK]
  cite: "§3 Settings"
