# Rows of the untrusted callers (agent, observer, admin, operator), and the caller rows that host profiles share with them. {P} is the
# space's prefix; API subjects are spelled in full (§13.9).

# ---- every profile ----
- id: OWN-INBOX
  profile: "*"
  except: [sentinel]                     # a sentinel may neither publish nor subscribe
  subscribe: "_INBOX_{connId}.>"         # acknowledgements and pull answers, nothing else (§9 item 1)
  class: direct
  residuals: [INBOX-SHARED]
  cite: "§9 item 1; §10 inboxPrefix"

# ---- agent: what it publishes ----
- id: CHAT-POST
  profile: [agent, operator]
  each: [allowPublish as channel]
  publish: "{P}.chat.{owner}.{actor}.{channel}"
  class: direct
  residuals: [EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "App. B Agent pub.allow; §3"

- id: DM-SEND
  profile: [agent, operator]
  publish: "{P}.inst.*.*.{owner}.{actor}"        # to any recipient, but only as oneself
  class: direct
  residuals: [EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "App. B Agent pub.allow; §3"

- id: ANYCAST-SEND
  profile: [agent, operator]
  publish: "{P}.svc.*.{owner}.{actor}"
  class: direct
  residuals: [EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "App. B Agent pub.allow; §3"

- id: PRESENCE-PUT
  profile: [agent, operator]
  kv:
    bucket: presence
    put: "{owner}.{actor}"               # §6: MUST write only its own key, which is card.id
  class: direct
  residuals: [REDIRECT-ACK, HEADER-ORACLE, KV-BLIND]
  cite: "App. B Agent pub.allow; §6"

# ---- agent: channels ----
- id: CHAT-LIVE
  profile: agent
  each: [allowSubscribe as channel]
  subscribe: "{P}.chat.*.*.{channel}"    # the live read boundary: join and leave need no mediator
  class: direct
  residuals: [READ-ALL-CHAT]
  cite: "App. B Agent sub.allow; §9 item 2"

- id: CHAT-HISTORY
  profile: agent
  when:
    reads: direct
  each: [allowSubscribe as channel]
  consume:
    durable: chatHistD
    filter: "{P}.chat.*.*.{channel}"     # the broker pins the body's filter to this one (§9 item 4)
    verbs: [create, info, next, delete]
  class: direct
  residuals: [EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API, READ-ALL-CHAT]
  cite: "App. B Agent pub.allow; §9 item 4"

# ---- agent: its own durables, bind only ----
- id: DM-BIND
  profile: agent
  when:
    reads: direct
  consume:
    durable: dmD
    verbs: [info, next, ack]
  class: direct
  residuals: [REDIRECT-STATUS, REDIRECT-API]
  cite: "App. B Agent pub.allow; §9 item 3"

- id: DLV-BIND
  profile: agent
  when:
    reads: direct
  consume:
    durable: dlvD
    verbs: [info, next, ack]
  class: direct
  residuals: [REDIRECT-STATUS, REDIRECT-API]
  cite: "App. B Agent pub.allow; §9 items 3 and 5"

- id: TASK-BIND
  profile: agent
  when:
    reads: direct
    role: present
  consume:
    durable: svcD
    verbs: [info, next, ack]
  class: direct
  residuals: [REDIRECT-STATUS, REDIRECT-API, ROLE-SHARED]
  cite: "App. B Agent pub.allow; §9 item 3"

# ---- agent: JetStream metadata and the world-readable buckets ----
# A mediated agent has none of these: each is a JetStream request whose reply can be redirected (§13.9).
- id: AGENT-API-INFO
  profile: agent
  when:
    reads: direct
  api: "INFO"
  class: direct
  residuals: [REDIRECT-API, USAGE]
  cite: "App. B Agent pub.allow"

- id: AGENT-CHAT-INFO
  profile: agent
  when:
    reads: direct
  stream:                                # join watermark, recall drop-marker, channel counts (§9)
    stream: CHAT
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow; §9 metadata bound"

- id: AGENT-PRESENCE-INFO
  profile: agent
  when:
    reads: direct
  stream:
    bucket: presence
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-CHANNELS-INFO
  profile: agent
  when:
    reads: direct
  stream:
    bucket: channels
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-DLVKV-INFO
  profile: agent
  when:
    reads: direct
  stream:
    bucket: deliveryLease
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-PRESENCE-WATCH
  profile: agent
  when:
    reads: direct
  api: "CONSUMER.CREATE.{presence}.>"    # the client library chooses the name, so that token is free (App. B)
  class: direct
  residuals: [EXHAUST, KV-WATCH-FOREIGN, REDIRECT-STORED, REDIRECT-API, WATCH-ALL]
  cite: "App. B Agent pub.allow"

- id: AGENT-PRESENCE-WATCH-INFO
  profile: agent
  when:
    reads: direct
  api: "CONSUMER.INFO.{presence}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-FLOW-CONTROL
  profile: agent
  when:
    reads: direct
  publish: "$JS.FC.>"                    # a client library's KV watch answers flow control
  class: direct
  residuals: [FLOW-CONTROL]
  cite: "App. B Agent pub.allow"

- id: AGENT-CHANNELS-GET
  profile: agent
  when:
    reads: direct
  read:
    bucket: channels
    how: msg-get
    why: data
  class: direct
  residuals: [BODY-READ, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-CHANNELS-WATCH
  profile: agent
  when:
    reads: direct
  api: "CONSUMER.CREATE.{channels}.>"
  class: direct
  residuals: [EXHAUST, KV-WATCH-FOREIGN, REDIRECT-STORED, REDIRECT-API, WATCH-ALL]
  cite: "App. B Agent pub.allow"

- id: AGENT-CHANNELS-WATCH-INFO
  profile: agent
  when:
    reads: direct
  api: "CONSUMER.INFO.{channels}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Agent pub.allow"

- id: AGENT-DLVKV-GET
  profile: agent
  when:
    reads: direct
  read:                                  # readiness of the durable backstop; gates nothing
    bucket: deliveryLease
    how: msg-get
    why: data
  class: direct
  residuals: [BODY-READ, REDIRECT-API]
  cite: "App. B Agent pub.allow"

# An agent binds these consumers and never creates them. CHAT has no deny, which would also block the pinned history create (App. B).
- id: AGENT-DENY-CREATE
  profile: agent
  effect: deny
  each:
    - "[DM, TASK, DLV] as s"
    - "['CREATE.{s.name}', 'CREATE.{s.name}.>', 'DURABLE.CREATE.{s.name}.>'] as tail"
  api: "CONSUMER.{tail}"
  class: direct
  cite: "App. B Agent pub.deny; §9 item 3"

# ---- agent: endpoint requests that everyone has ----
- id: DESCRIBE
  profile: agent
  publish: "{P}.ep.one.*.describe.{cT}.*"
  class: direct
  exception: endpoint-wildcard           # the one row with '*' for the endpoint (§13.9 Caller grants)
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Agent pub.allow; §13.9 Caller grants"

- id: DELIVERY-SELF
  profile: agent
  each: ["[join, leave, list, read, settle] as command"]
  publish: "{P}.ep.one.delivery.{command}.self.{cT}.*"
  class: direct
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Agent pub.allow; §7; §13.2 self"

- id: MANAGER-STOP-SELF
  profile: agent
  publish: "{P}.ep.one.manager.stop.self.{cT}.*"
  class: direct
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Agent pub.allow; §13.2 self"

# ---- agent: endpoint requests per minted capability ----
- id: EP-ONE
  profile: [agent, redeemed]
  each: [capabilities as c, c.commands as k, k.targets as t]
  when:
    c.whole: false
    k.class: ephemeral
    k.rails:
      has: one
  publish: "{P}.ep.one.{c.endpoint}.{k.name}.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.2 Request subjects; §13.9 Request publish"

- id: EP-ALL
  profile: [agent, redeemed]
  each: [capabilities as c, c.commands as k, k.targets as t]
  when:
    c.whole: false
    k.class: ephemeral
    k.rails:
      has: all
  publish: "{P}.ep.all.{c.endpoint}.{k.name}.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.2 Request subjects; §13.9 Request publish"

- id: EP-INST
  profile: [agent, redeemed]
  each: [capabilities as c, c.commands as k, k.targets as t]
  when:
    c.whole: false
    k.class: ephemeral
    k.rails:
      has: inst                          # a missing instance is an error; the row is not silently dropped
  publish: "{P}.ep.inst.{c.endpoint}.{k.instance}.{k.name}.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.2 Request subjects; §13.9 Request publish"

- id: EP-SUBMIT
  profile: [agent, redeemed]
  each: [capabilities as c, c.commands as k, k.targets as t]
  when:
    c.whole: false
    k.class: journal
  publish: "{P}.epj.{c.endpoint}.{k.name}.{t...}.{cT}"
  class: direct
  residuals: [TARGET-ANY, EXHAUST, REQUEST-UNTRUSTED, INGRESS-JUNK, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.2 Event and journal subjects; §13.9 Journal submission append"

# A whole capability lists every command that its endpoint registers, including cancel; its type enforces that (Choice 2). It is granted as one
# '*' for each rail and target that one of its commands uses. Otherwise these rows are like those above.

- id: EP-ONE-WHOLE
  profile: agent
  each: [capabilities as c, c.commands as k, c.targets as t]
  when:
    c.whole: true
    k.class: ephemeral
    k.rails:
      has: one
  publish: "{P}.ep.one.{c.endpoint}.*.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.9 Caller grants, Request publish"

- id: EP-ALL-WHOLE
  profile: agent
  each: [capabilities as c, c.commands as k, c.targets as t]
  when:
    c.whole: true
    k.class: ephemeral
    k.rails:
      has: all
  publish: "{P}.ep.all.{c.endpoint}.*.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.9 Caller grants, Request publish"

- id: EP-INST-WHOLE
  profile: agent
  each: [capabilities as c, c.commands as k, c.targets as t]
  when:
    c.whole: true
    k.class: ephemeral
    k.rails:
      has: inst                          # a missing instance is an error; the row is not silently dropped
  publish: "{P}.ep.inst.{c.endpoint}.{k.instance}.*.{t...}.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "§13.9 Caller grants, Request publish"

- id: EP-SUBMIT-WHOLE
  profile: agent
  each: [capabilities as c, c.commands as k, c.targets as t]
  when:
    c.whole: true
    k.class: journal
  publish: "{P}.epj.{c.endpoint}.*.{t...}.{cT}"
  class: direct
  residuals: [TARGET-ANY, EXHAUST, REQUEST-UNTRUSTED, INGRESS-JUNK, JUNK-TOKEN, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT]
  cite: "§13.9 Caller grants, Journal submission append"

- id: EP-GOAL
  profile: [agent, redeemed]
  each: [capabilities as c]
  when:
    c.commands:
      any:
        action: true
  subscribe: "{P}.epe.{c.endpoint}.*.*.goal.{cT}.>"      # its own goals: the triple is in the subject
  class: direct
  residuals: [EVENT-READ]
  cite: "App. B Agent sub.allow; §13.9 Live event progress"

- id: EP-EVENTS
  profile: [agent, redeemed]
  each: [capabilities as c, c.events as topic]
  subscribe: "{P}.epe.{c.endpoint}.*.*.ev.{topic}"       # only cluster events: goal events belong to each caller
  class: direct
  residuals: [EVENT-READ]
  cite: "App. B Agent sub.allow; §13.9 Live event progress"

# ---- every caller ----
- id: REPLY
  profile: [agent, supervisor, control-caller-privileged, control-caller-admin, deployer, auth, retirement-requester, redeemed]
  account: space                         # callers and endpoints meet here, whatever the profile's home account
  subscribe: "{P}.ep.reply.*.*.*.{cT}.*"                 # exact arity: replies to this caller triple from any endpoint
  class: direct
  residuals: [REPLY-UNTRUSTED]
  cite: "App. B Agent sub.allow; §13.2 Replies; §13.9 Reply subscribe"

# ---- observer; admin has these rows too ----
- id: OBSERVE-CHAT
  profile: [observer, admin]
  subscribe: "{P}.chat.>"
  class: direct
  residuals: [GOD-VIEW]
  cite: "App. B Observer sub.allow, Admin"

- id: OBSERVE-API-INFO
  profile: [observer, admin]
  api: "INFO"
  class: direct
  residuals: [REDIRECT-API, USAGE]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-INFO
  profile: [observer, admin]
  stream:
    stream: CHAT
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-PRESENCE-INFO
  profile: [observer, admin]
  stream:
    bucket: presence
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHANNELS-INFO
  profile: [observer, admin]
  stream:
    bucket: channels
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-CREATE-BARE
  profile: [observer, admin]
  api: "CONSUMER.CREATE.{CHAT}"
  class: direct
  residuals: [FOREIGN-CONSUMER, EXHAUST, REDIRECT-STORED, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-CREATE
  profile: [observer, admin]
  api: "CONSUMER.CREATE.{CHAT}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, EXHAUST, REDIRECT-STORED, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-CONSUMER-INFO
  profile: [observer, admin]
  api: "CONSUMER.INFO.{CHAT}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-NEXT
  profile: [observer, admin]
  api: "CONSUMER.MSG.NEXT.{CHAT}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-STATUS, GOD-VIEW]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-DELETE
  profile: [observer, admin]
  api: "CONSUMER.DELETE.{CHAT}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHAT-ACK
  profile: [observer, admin]
  publish: "$JS.ACK.{CHAT}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-STATUS]
  cite: "App. B Observer pub.allow"

# Appendix B lets them manage consumers of any name on CHAT, to read its history. The services' durable is not for that, and INFO of it stays.
# No subject can deny a create that has the name only in its body, or a name such as dm_…, of which only a part is fixed (FOREIGN-CONSUMER).
- id: OBSERVE-DENY-FANOUT
  profile: [observer, admin]
  effect: deny
  each: ["['CREATE.{CHAT}.fanout', 'CREATE.{CHAT}.fanout.>', 'MSG.NEXT.{CHAT}.fanout', 'DELETE.{CHAT}.fanout'] as tail"]
  api: "CONSUMER.{tail}"
  class: direct
  cite: "App. B Observer pub.allow; §8 Durable backstop (fixed here)"

- id: OBSERVE-DENY-FANOUT-ACK
  profile: [observer, admin]
  effect: deny
  publish: "$JS.ACK.{CHAT}.fanout.>"
  class: direct
  cite: "App. B Observer pub.allow; §8 Durable backstop (fixed here)"

- id: OBSERVE-PRESENCE-WATCH
  profile: [observer, admin]
  api: "CONSUMER.CREATE.{presence}.>"
  class: direct
  residuals: [KV-WATCH-FOREIGN, EXHAUST, REDIRECT-STORED, REDIRECT-API, WATCH-ALL]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-PRESENCE-WATCH-INFO
  profile: [observer, admin]
  api: "CONSUMER.INFO.{presence}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHANNELS-GET
  profile: [observer, admin]
  read:
    bucket: channels
    how: msg-get
    why: data
  class: direct
  residuals: [BODY-READ, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHANNELS-WATCH
  profile: [observer, admin]
  api: "CONSUMER.CREATE.{channels}.>"
  class: direct
  residuals: [KV-WATCH-FOREIGN, EXHAUST, REDIRECT-STORED, REDIRECT-API, WATCH-ALL]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHANNELS-WATCH-INFO
  profile: [observer, admin]
  api: "CONSUMER.INFO.{channels}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-CHANNELS-WATCH-DELETE
  profile: [observer, admin]
  api: "CONSUMER.DELETE.{channels}.>"
  class: direct
  residuals: [KV-WATCH-FOREIGN, REDIRECT-API]
  cite: "App. B Observer pub.allow"

- id: OBSERVE-FLOW-CONTROL
  profile: [observer, admin]
  publish: "$JS.FC.>"
  class: direct
  residuals: [FLOW-CONTROL]
  cite: "App. B Observer pub.allow"

# §8 gives these two the feed, and Appendix B leaves open how they read it. They watch it as they watch presence.

- id: OBSERVE-MEMBERSHIP-INFO
  profile: [observer, admin]
  stream:
    bucket: membership
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "§8 Derived channel-membership feed"

- id: OBSERVE-MEMBERSHIP-WATCH
  profile: [observer, admin]
  api: "CONSUMER.CREATE.{membership}.>"
  class: direct
  residuals: [KV-WATCH-FOREIGN, EXHAUST, REDIRECT-STORED, REDIRECT-API, WATCH-ALL]
  cite: "§8 Derived channel-membership feed"

- id: OBSERVE-MEMBERSHIP-WATCH-INFO
  profile: [observer, admin]
  api: "CONSUMER.INFO.{membership}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "§8 Derived channel-membership feed"

# ---- admin: the rest of the plane, enumerated, so that no endpoint rail is in it (§13.11) ----
- id: ADMIN-DM-LIVE
  profile: admin
  subscribe: "{P}.inst.>"
  class: direct
  residuals: [GOD-VIEW]
  cite: "App. B Admin"

- id: ADMIN-ANYCAST-LIVE
  profile: admin
  subscribe: "{P}.svc.>"
  class: direct
  residuals: [GOD-VIEW]
  cite: "App. B Admin"

- id: ADMIN-DM-INFO
  profile: admin
  stream:
    stream: DM
    verbs: [info]
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Admin"

- id: ADMIN-DM-CREATE-BARE
  profile: admin
  api: "CONSUMER.CREATE.{DM}"
  class: direct
  residuals: [FOREIGN-CONSUMER, EXHAUST, REDIRECT-STORED, REDIRECT-API]
  cite: "App. B Admin"

- id: ADMIN-DM-CREATE
  profile: admin
  api: "CONSUMER.CREATE.{DM}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, EXHAUST, REDIRECT-STORED, REDIRECT-API]
  cite: "App. B Admin"

- id: ADMIN-DM-CONSUMER-INFO
  profile: admin
  api: "CONSUMER.INFO.{DM}.>"
  class: direct
  residuals: [META, REDIRECT-API]
  cite: "App. B Admin"

- id: ADMIN-DM-NEXT
  profile: admin
  api: "CONSUMER.MSG.NEXT.{DM}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-STATUS, GOD-VIEW]
  cite: "App. B Admin"

- id: ADMIN-DM-DELETE
  profile: admin
  api: "CONSUMER.DELETE.{DM}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-API]
  cite: "App. B Admin"

- id: ADMIN-DM-ACK
  profile: admin
  publish: "$JS.ACK.{DM}.>"
  class: direct
  residuals: [FOREIGN-CONSUMER, REDIRECT-STATUS]
  cite: "App. B Admin"
