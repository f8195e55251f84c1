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
  each: ["['SERVER.PING.VARZ', 'SERVER.PING.JSZ', 'SERVER.PING.ROUTEZ', 'SERVER.PING.GATEWAYZ', 'SERVER.PING.LEAFZ',
          'SERVER.PING.ACCOUNTZ', 'SERVER.PING.CONNZ', 'SERVER.PING.STATSZ', 'ACCOUNT.*.CLAIMS.LOOKUP'] as what"]
  system: {request: "{what}"}
  class: mediated
  residuals: [REDIRECT-SYS]
  cite: "§1 Accounts"
