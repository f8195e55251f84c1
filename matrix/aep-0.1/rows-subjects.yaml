- {id: INBOX, profile: "*", subscribe: "_INBOX_{connId}.>", cite: "§8.1"}

# ---- emit ----
- id: EMIT-META                   # a ceiling includes the levels below it
  profile: [emitter, controller]
  each: [emits as e]
  publish: "{P}.ev.meta.{party}.{party}.*.{e.types}"
  cite: "§8.2; §9 item 1"
- id: EMIT-REDACTED
  profile: [emitter, controller]
  each: [emits as e]
  when: {e.capture: {in: [redacted, full]}}
  publish: "{P}.ev.redacted.{party}.{party}.*.{e.types}"
  cite: "§8.2; §9 item 1"
- id: EMIT-FULL
  profile: [emitter, controller]
  each: [emits as e]
  when: {e.capture: full}
  publish: "{P}.ev.full.{party}.{party}.*.{e.types}"
  cite: "§8.2; §9 item 1"

- id: NO-OWN-COMMANDS             # an agent holds its own credential, and must not approve its own requests with it
  profile: emitter
  effect: deny
  each: ["['control.attention.respond', 'control.cancel', 'control.pause', 'control.resume', 'x.*.control.>'] as type"]
  publish: "{P}.ev.*.*.*.*.{type}"
  cite: "AEP-0004 §4 item 3"

# ---- be commanded ----
- id: CLAIM
  profile: [emitter, controller]
  when: {emits: present}
  publish: "{P}.claim.{party}.*"
  cite: "§4.1"
- id: HEAR-WHO
  profile: [emitter, controller]
  when: {emits: present}
  subscribe: "{P}.who"
  cite: "§4.1"
- id: HEAR-COMMANDS               # excludes the cut copies, or a command would arrive twice
  profile: [emitter, controller]
  each: ["[meta, redacted, full] as level", "['control.>', 'x.*.control.>'] as type"]
  when: {emits: present}
  subscribe: "{P}.ev.{level}.{party}.*.*.{type}"
  cite: "AEP-0004 §2"

# ---- consume: each ceiling has three levels, which together hold every event once ----
- id: SEE-METADATA
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted-cut, full-cut] as level"]
  when: {v.capture: {in: [none, metadata]}}
  subscribe: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
  unbound: "*"
  cite: "§6.4"
- id: SEE-REDACTED
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted, full-cut] as level"]
  when: {v.capture: redacted}
  subscribe: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
  unbound: "*"
  cite: "§6.4"
- id: SEE-FULL
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted, full] as level"]
  when: {v.capture: full}
  subscribe: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
  unbound: "*"
  cite: "§6.4"

- id: HISTORY-METADATA
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted-cut, full-cut] as level"]
  when: {v.capture: {in: [none, metadata]}, v.history: true}
  consume: {durable: history, filter: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}", verbs: [create, info, next, ack, delete]}
  unbound: "*"
  residuals: [HISTORY-REPEATS]
  cite: "§6.4; §7"
- id: HISTORY-REDACTED
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted, full-cut] as level"]
  when: {v.capture: redacted, v.history: true}
  consume: {durable: history, filter: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}", verbs: [create, info, next, ack, delete]}
  unbound: "*"
  residuals: [HISTORY-REPEATS]
  cite: "§6.4; §7"
- id: HISTORY-FULL
  profile: [consumer, controller]
  each: [views as v, "[meta, redacted, full] as level"]
  when: {v.capture: full, v.history: true}
  consume: {durable: history, filter: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}", verbs: [create, info, next, ack, delete]}
  unbound: "*"
  residuals: [HISTORY-REPEATS]
  cite: "§6.4; §7"

- id: SEE-CLAIMS                  # a claim names all sessions of a connection, so a view of one session gets none
  profile: [consumer, controller]
  each: [views as v]
  when: {v.session: absent}
  subscribe: "{P}.claim.{v.party}.>"
  unbound: "*"
  cite: "§4.1"

# ---- command ----
- id: COMMAND
  profile: controller
  each: [commands as c, c.verbs as v, "[meta, redacted, full] as level"]
  publish: "{P}.ev.{level}.{c.party}.{party}.*.{v...}"
  unbound: "*"
  cite: "AEP-0004 §4 item 3"
- id: COMMAND-RULES               # the right to add a rule includes removing one
  profile: controller
  each: [commands as c, c.verbs as v, "[meta, redacted, full] as level"]
  when: {v: rules}
  publish: "{P}.ev.{level}.{c.party}.{party}.*.x.cotalctl.control.rule.remove"
  unbound: "*"
  cite: "AEP-0004 §4 item 3"
- id: COMMAND-ANY                 # not control.>: only the target publishes control.accepted and control.rejected
  profile: controller
  each:
    - commands as c
    - c.verbs as v
    - "[meta, redacted, full] as level"
    - "['control.attention.respond', 'control.cancel', 'control.pause', 'control.resume', 'attention.routed'] as type"
  when: {v: any}
  publish: "{P}.ev.{level}.{c.party}.{party}.*.{type}"
  unbound: "*"
  cite: "AEP-0004 §4 item 3"

# ---- relay ----
- id: RELAY-READ                  # short-lived consumers with random names
  profile: relay
  consume: {stream: EVENTS, unnamed: true, filter: "{P}.ev.>", verbs: [create, info, next, delete]}
  class: mediated
  residuals: [RELAY-READS]
  cite: "§5; §7"
- id: RELAY-INFO
  profile: relay
  stream: {stream: EVENTS, verbs: [info]}
  class: mediated
  residuals: [RELAY-READS]
  cite: "§5"
- id: RELAY-GET                   # the last message of a session, from the leader
  profile: relay
  read: {stream: EVENTS, how: msg-get, why: fencing}
  class: mediated
  residuals: [RELAY-READS]
  cite: "§5"
- id: RELAY-CUT-REDACTED
  profile: relay
  consume: {durable: cutRedacted, verbs: [info, next, ack]}
  class: mediated
  cite: "§6.4"
- id: RELAY-CUT-FULL
  profile: relay
  consume: {durable: cutFull, verbs: [info, next, ack]}
  class: mediated
  cite: "§6.4"
- id: RELAY-COPY
  profile: relay
  each: ["[redacted-cut, full-cut] as level"]
  publish: "{P}.ev.{level}.>"
  class: mediated
  cite: "§6.4"
- id: RELAY-ROUTED                # no party can have the name _relay
  profile: relay
  publish: "{P}.ev.meta.*._relay.*.attention.routed"
  class: mediated
  cite: "AEP-0001 §5.2"
- {id: RELAY-ASK-WHO, profile: relay, publish: "{P}.who", class: mediated, cite: "§4.1"}
- {id: RELAY-HEAR-WHO, profile: relay, subscribe: "{P}.who", class: mediated, cite: "§4.1"}
- {id: RELAY-CLAIMS, profile: relay, subscribe: "{P}.claim.>", class: mediated, cite: "§4.1"}
- {id: RELAY-FIRST-PUT, profile: relay, account: ledger, publish: "{P}.first.*", class: mediated, cite: "§8.2"}
- id: RELAY-FIRST-GET
  profile: relay
  read: {stream: FIRSTS, how: msg-get, why: fencing}
  class: mediated
  residuals: [LEDGER-READS]
  cite: "§8.2"

# ---- the rows that logins require ----
- id: LOGIN-INFO
  profile: [login-reader, login-writer]
  stream: {bucket: logins, verbs: [info]}
  class: mediated
  residuals: [LEDGER-READS]
  cite: "§8.1"
- id: LOGIN-READ
  profile: [login-reader, login-writer]
  read: {bucket: logins, how: msg-get, why: fencing}
  class: mediated
  residuals: [LEDGER-READS]
  cite: "§8.1"
- {id: LOGIN-WRITE, profile: login-writer, kv: {bucket: logins, put: ">"}, class: mediated, cite: "§8.1"}
- id: LOGIN-ADMIN
  profile: login-admin
  each: ["['SERVER.PING.JSZ', 'SERVER.PING.STATSZ', 'ACCOUNT.*.CONNZ', 'SERVER.*.KICK'] as request"]
  system: {request: "{request}"}
  class: mediated
  cite: "§8.1"
