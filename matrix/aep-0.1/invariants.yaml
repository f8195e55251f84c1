# Rules for every credential and store. The codes begin with E, to differ from those of the other contracts. Tokens count from 0:
# aep.<space>.ev.<level>.<owner>.<by> has <by> at 5.

# ---- who publishes ----
- code: E001
  kind: identity-token
  title: an event names the party that published it
  severity: error
  family: "{P}.ev.>"
  tokens: {5: party}
  by: [relay]
  cite: "§8.2"

- code: E003
  kind: confined
  title: an emitter publishes only in its own sessions, up to its ceiling
  severity: error
  profiles: [emitter]
  within:
    - {family: "{P}.ev.meta.{party}.{party}.*.{e.types}", each: [emits as e]}
    - {family: "{P}.ev.redacted.{party}.{party}.*.{e.types}", each: [emits as e], when: {e.capture: {in: [redacted, full]}}}
    - {family: "{P}.ev.full.{party}.{party}.*.{e.types}", each: [emits as e], when: {e.capture: full}}
    - "{P}.claim.{party}.*"
  cite: "§8.2; §9 item 1"

- code: E004
  kind: deny-present
  title: an emitter cannot answer its own requests or make rules for them
  severity: error
  profiles: [emitter]
  families:
    - "{P}.ev.*.*.*.*.control.attention.respond"
    - "{P}.ev.*.*.*.*.control.cancel"
    - "{P}.ev.*.*.*.*.control.pause"
    - "{P}.ev.*.*.*.*.control.resume"
    - "{P}.ev.*.*.*.*.x.*.control.>"
  cite: "§8.2"

- code: E005
  kind: confined
  title: a consumer publishes only requests to the consumers of its own history
  severity: error
  profiles: [consumer]
  within:
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted-cut, full-cut] as level"]
      when: {v.capture: {in: [none, metadata]}, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full-cut] as level"]
      when: {v.capture: redacted, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full] as level"]
      when: {v.capture: full, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.{verb}.{EVENTS}.h_{party}_{v.name}_{level}"
      each: [views as v, "[meta, redacted, full, redacted-cut, full-cut] as level", "['INFO', 'MSG.NEXT', 'DELETE'] as verb"]
      when: {v.history: true}
    - family: "$JS.ACK.{EVENTS}.h_{party}_{v.name}_{level}.>"
      each: [views as v, "[meta, redacted, full, redacted-cut, full-cut] as level"]
      when: {v.history: true}
  cite: "§7"

- code: E006
  kind: confined
  title: in the sessions of others a controller publishes only commands and attention.routed
  severity: error
  profiles: [controller]
  within:
    - {family: "{P}.ev.meta.{party}.{party}.*.{e.types}", each: [emits as e]}
    - {family: "{P}.ev.redacted.{party}.{party}.*.{e.types}", each: [emits as e], when: {e.capture: {in: [redacted, full]}}}
    - {family: "{P}.ev.full.{party}.{party}.*.{e.types}", each: [emits as e], when: {e.capture: full}}
    - "{P}.claim.{party}.*"
    - family: "{P}.ev.{level}.{c.party}.{party}.*.{type}"
      each:
        - commands as c
        - "[meta, redacted, full] as level"
        - "['control.attention.respond', 'control.cancel', 'control.pause', 'control.resume', 'attention.routed', 'x.*.control.>'] as type"
      unbound: "*"
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted-cut, full-cut] as level"]
      when: {v.capture: {in: [none, metadata]}, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full-cut] as level"]
      when: {v.capture: redacted, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.CREATE.{EVENTS}.h_{party}_{v.name}_{level}.{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full] as level"]
      when: {v.capture: full, v.history: true}
      unbound: "*"
    - family: "$JS.API.CONSUMER.{verb}.{EVENTS}.h_{party}_{v.name}_{level}"
      each: [views as v, "[meta, redacted, full, redacted-cut, full-cut] as level", "['INFO', 'MSG.NEXT', 'DELETE'] as verb"]
      when: {v.history: true}
    - family: "$JS.ACK.{EVENTS}.h_{party}_{v.name}_{level}.>"
      each: [views as v, "[meta, redacted, full, redacted-cut, full-cut] as level"]
      when: {v.history: true}
  cite: "§8.2"

- code: E007
  kind: confined
  title: a relay publishes no event but cut copies and its own attention.routed
  severity: error
  profiles: [relay]
  within:
    - "{P}.ev.redacted-cut.>"
    - "{P}.ev.full-cut.>"
    - "{P}.ev.meta.*._relay.*.attention.routed"
    - "{P}.who"
    - "{P}.first.*"
    - "$JS.API.CONSUMER.CREATE.{EVENTS}.*.{P}.ev.>"
    - "$JS.API.CONSUMER.INFO.{EVENTS}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{EVENTS}.>"
    - "$JS.API.CONSUMER.DELETE.{EVENTS}.>"
    - "$JS.ACK.{EVENTS}.cut_redacted.>"
    - "$JS.ACK.{EVENTS}.cut_full.>"
    - {verbs: [stream.info], on: [EVENTS]}
    - {verbs: [stream.msg-get], on: [EVENTS, FIRSTS]}
  cite: "§5; §6.4"

# ---- who reads ----
- code: E010
  kind: confined
  title: an emitter hears only the commands for its own sessions
  severity: error
  profiles: [emitter]
  direction: subscribe
  within:
    - "_INBOX_{connId}.>"
    - "{P}.who"
    - family: "{P}.ev.{level}.{party}.*.*.{type}"
      each: ["[meta, redacted, full] as level", "['control.>', 'x.*.control.>'] as type"]
  cite: "§8.2"

- code: E011
  kind: confined
  title: a consumer hears only its views, up to their ceilings
  severity: error
  profiles: [consumer]
  direction: subscribe
  within:
    - "_INBOX_{connId}.>"
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted-cut, full-cut] as level"]
      when: {v.capture: {in: [none, metadata]}}
      unbound: "*"
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full-cut] as level"]
      when: {v.capture: redacted}
      unbound: "*"
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full] as level"]
      when: {v.capture: full}
      unbound: "*"
    - {family: "{P}.claim.{v.party}.>", each: [views as v], when: {v.session: absent}, unbound: "*"}
  cite: "§6.4"

- code: E012
  kind: confined
  title: a controller hears only its views and the commands for its own sessions
  severity: error
  profiles: [controller]
  direction: subscribe
  within:
    - "_INBOX_{connId}.>"
    - "{P}.who"
    - family: "{P}.ev.{level}.{party}.*.*.{type}"
      each: ["[meta, redacted, full] as level", "['control.>', 'x.*.control.>'] as type"]
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted-cut, full-cut] as level"]
      when: {v.capture: {in: [none, metadata]}}
      unbound: "*"
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full-cut] as level"]
      when: {v.capture: redacted}
      unbound: "*"
    - family: "{P}.ev.{level}.{v.party}.*.{v.session}.{v.types}"
      each: [views as v, "[meta, redacted, full] as level"]
      when: {v.capture: full}
      unbound: "*"
    - {family: "{P}.claim.{v.party}.>", each: [views as v], when: {v.session: absent}, unbound: "*"}
  cite: "§6.4"

- code: E013
  kind: confined
  title: a relay subscribes only to claims, and reads events through consumers
  severity: error
  profiles: [relay]
  direction: subscribe
  within: ["_INBOX_{connId}.>", "{P}.who", "{P}.claim.>"]
  cite: "§4.1"

- code: E017
  kind: confined
  title: outside its space a user subscribes only to its own inbox
  severity: error
  direction: subscribe
  within: ["{P}.>", "_INBOX_{connId}.>"]
  cite: "§8.1"

# ---- the ledger ----
- code: E020
  kind: no-deputy
  title: no login can redirect a reply into the ledger
  severity: error
  on: [FIRSTS, logins]
  profiles: [emitter, consumer, controller]
  cite: "§8.1"

- code: E023
  kind: confined
  title: the login reader and writer use only the bucket of logins
  severity: error
  profiles: [login-reader, login-writer]
  within: ["$KV.{logins.bucket}.>", {verbs: [stream.info, stream.msg-get], on: [logins]}]
  cite: "§8.1"

- code: E024
  kind: confined
  title: the login admin only lists and drops connections
  severity: error
  profiles: [login-admin]
  within: ["$SYS.REQ.SERVER.PING.JSZ", "$SYS.REQ.SERVER.PING.STATSZ", "$SYS.REQ.ACCOUNT.*.CONNZ", "$SYS.REQ.SERVER.*.KICK"]
  cite: "§8.1"

# ---- cotalctl's own profiles ----
- code: E025
  kind: confined
  title: the provisioner only creates and updates the declared stores and the two shared consumers
  severity: error
  profiles: [cotalctl-provisioner]
  within:
    - {verbs: [account.info, stream.list, stream.names]}
    - {verbs: [stream.create, stream.info, stream.update], on: [EVENTS, FIRSTS, logins]}
    - {family: "$JS.API.CONSUMER.CREATE.{EVENTS}.cut_{level}.{P}.ev.{level}.>", each: ["[redacted, full] as level"]}
    - {family: "$JS.API.CONSUMER.INFO.{EVENTS}.cut_{level}", each: ["[redacted, full] as level"]}
  cite: "§8.1"

- code: E026
  kind: confined
  title: the inspector only reads the state of the stores
  severity: error
  profiles: [cotalctl-inspector]
  within: [{verbs: [stream.info, consumer.list], on: [EVENTS, FIRSTS, logins]}]
  cite: "§8.1"

- code: E027
  kind: confined
  title: the pusher only reads and updates accounts
  severity: error
  profiles: [cotalctl-pusher]
  within: ["$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"]
  cite: "§8.1"

- code: E028
  kind: confined
  title: the doctor only reads
  severity: error
  profiles: [cotalctl-doctor]
  within:
    - {family: "$SYS.REQ.SERVER.PING.{what}", each: ["[VARZ, JSZ, ROUTEZ, GATEWAYZ, LEAFZ, ACCOUNTZ, CONNZ, STATSZ, HEALTHZ] as what"]}
    - "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"
    - "$SYS.REQ.USER.INFO"
  cite: "§8.1"

- {code: E029, kind: confined, title: the probe publishes nothing, severity: error, profiles: [cotalctl-probe], within: [], cite: "§8.1"}

# ---- accounts and stores ----
- {code: E030, kind: placement, title: events are in the account main, severity: error, on: [EVENTS], account: main, cite: "§8.1"}
- {code: E031, kind: placement, title: the ledger has an account of its own, severity: error, on: [FIRSTS, logins], account: ledger, cite: "§8.1"}

- code: E032
  kind: placement
  title: all logins, and the probe, are in the account main
  severity: error
  profiles: [emitter, consumer, controller, cotalctl-probe]
  account: main
  cite: "§8.1"

- code: E033
  kind: placement
  title: the login reader and writer are in the account ledger
  severity: error
  profiles: [login-reader, login-writer]
  account: ledger
  cite: "§8.1"

- code: E034
  kind: placement
  title: system requests come only from the system account
  severity: error
  profiles: [login-admin, cotalctl-pusher, cotalctl-doctor]
  account: system
  cite: "§8.1"

- code: E035
  kind: placement
  title: relays and provisioning stay out of the system account
  severity: error
  profiles: [relay, cotalctl-provisioner, cotalctl-inspector]
  account: [main, ledger]
  cite: "§8.1"

- code: E036
  kind: placement
  title: events and claims are heard and published only in the account main
  severity: error
  families: ["{P}.ev.>", "{P}.claim.>", "{P}.who"]
  account: main
  cite: "§8.1"

- code: E040
  kind: setting
  title: a stored message cannot be deleted, copied elsewhere or read by Direct Get
  severity: error
  on: [EVENTS, FIRSTS]
  settings:
    {deny_delete: true, deny_purge: true, allow_direct: false, allow_rollup_hdrs: false, allow_msg_ttl: false, allow_msg_schedules: false,
     allow_atomic: false, mirror: none, sources: none, republish: none, subject_transform: none}
  protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, allow_rollup_hdrs,
            allow_msg_ttl, allow_msg_schedules, allow_atomic]
  cite: "§5"

- code: E041
  kind: setting
  title: every event is stored, also one that is delivered again
  severity: error
  on: [EVENTS]
  settings: {subjects: ["{P}.ev.>"], duplicate_window: 100ms}
  cite: "§5"

- code: E042
  kind: setting
  title: a key has one first value
  severity: error
  on: [FIRSTS]
  settings: {subjects: ["{P}.first.*"], max_msgs_per_subject: 1}
  cite: "§8.2"
