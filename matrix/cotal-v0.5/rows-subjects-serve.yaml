# Rows of an endpoint's own instances (§13.9 Serve grants). The profiles supervisor and delivery serve the endpoints manager and delivery;
# their requests and replies are with the host rows, the rest is here. The epoch is in every published subject and in no subscription.

# ---- requests and replies ----
- id: SERVE-ONE
  profile: endpoint-serve
  each: [commands as k]
  serve:
    subject: "{P}.ep.one.{endpoint}.{k.name}.>"
    queue: "{endpoint}"                  # never a plain subscribe: only the instance that the queue selects sees a nonce (§13.2)
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.9 Serve subscribe; §13.2 Request subjects"

- id: SERVE-ALL
  profile: endpoint-serve
  each: [commands as k]
  subscribe: "{P}.ep.all.{endpoint}.{k.name}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.9 Serve subscribe"

- id: SERVE-INST
  profile: endpoint-serve
  each: [commands as k]
  subscribe: "{P}.ep.inst.{endpoint}.{instance}.{k.name}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.9 Serve subscribe"

- id: SERVE-ONE-DESCRIBE                 # every endpoint MUST serve it
  profile: endpoint-serve
  serve:
    subject: "{P}.ep.one.{endpoint}.describe.>"
    queue: "{endpoint}"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.7 Descriptor and describe; §13.9 Serve subscribe"

- id: SERVE-ALL-DESCRIBE
  profile: endpoint-serve
  subscribe: "{P}.ep.all.{endpoint}.describe.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.7 Descriptor and describe; §13.9 Serve subscribe"

- id: SERVE-INST-DESCRIBE
  profile: endpoint-serve
  subscribe: "{P}.ep.inst.{endpoint}.{instance}.describe.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.7 Descriptor and describe; §13.9 Serve subscribe"

- id: SERVE-ONE-CANCEL                   # reserved; meaningful only for an endpoint with actions
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  serve:
    subject: "{P}.ep.one.{endpoint}.cancel.>"
    queue: "{endpoint}"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Action; §13.9 Serve subscribe"

- id: SERVE-ALL-CANCEL
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  subscribe: "{P}.ep.all.{endpoint}.cancel.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Action; §13.9 Serve subscribe"

- id: SERVE-INST-CANCEL
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  subscribe: "{P}.ep.inst.{endpoint}.{instance}.cancel.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Action; §13.9 Serve subscribe"

- id: SERVE-ONE-POOL                     # a pool's owner issues its leases and accepts their commits
  profile: endpoint-serve
  each: ["[lease, commit] as command"]
  when:
    pools: present
  serve:
    subject: "{P}.ep.one.{endpoint}.{command}.>"
    queue: "{endpoint}"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.5 claim; §13.9 Serve subscribe"

- id: SERVE-ALL-POOL
  profile: endpoint-serve
  each: ["[lease, commit] as command"]
  when:
    pools: present
  subscribe: "{P}.ep.all.{endpoint}.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.5 claim; §13.9 Serve subscribe"

- id: SERVE-INST-POOL
  profile: endpoint-serve
  each: ["[lease, commit] as command"]
  when:
    pools: present
  subscribe: "{P}.ep.inst.{endpoint}.{instance}.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.5 claim; §13.9 Serve subscribe"

- id: SERVE-ONE-RESUME                   # reserved, as cancel is: an action may wait at a checkpoint
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  serve:
    subject: "{P}.ep.one.{endpoint}.resume.>"
    queue: "{endpoint}"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Awaitable checkpoint; §13.9 Serve subscribe"

- id: SERVE-ALL-RESUME
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  subscribe: "{P}.ep.all.{endpoint}.resume.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Awaitable checkpoint; §13.9 Serve subscribe"

- id: SERVE-INST-RESUME
  profile: endpoint-serve
  when:
    commands:
      any:
        action: true
  subscribe: "{P}.ep.inst.{endpoint}.{instance}.resume.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "§13.6 Awaitable checkpoint; §13.9 Serve subscribe"

- id: SERVE-REPLY
  profile: endpoint-serve
  publish: "{P}.ep.reply.{endpoint}.{instance}.{epoch}.*.*.*.*"
  class: direct
  residuals: [REPLY-ADDRESS]
  cite: "§13.2 Replies; §13.9 Reply publish"

# ---- what an instance publishes ----
- id: EVENTS
  profile: [endpoint-serve, supervisor, delivery]
  publish: "{P}.epe.{endpoint}.{instance}.{epoch}.>"
  class: direct
  residuals: [EVENT-FORGE, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Events"

# The subject repeats the record's key, then spec or status (§13.7), so an instance can submit only its own records.
- id: RECORD-INGRESS
  profile: [endpoint-serve, supervisor]
  each: ["['svc.{endpoint}.{instance}', 'goal.{endpoint}', 'cp.{endpoint}'] as key"]
  publish: "{P}.epr.{endpoint}.{instance}.{epoch}.{key}.>"
  class: direct
  residuals: [INGRESS-JUNK, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Record write ingress; §13.2"

- id: RECORD-INGRESS-KIND                # third-party kinds from the serve file; none without an overlay
  profile: endpoint-serve
  each: [kinds as kind]
  publish: "{P}.epr.{endpoint}.{instance}.{epoch}.{kind}.>"
  class: direct
  residuals: [INGRESS-JUNK, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Record write ingress; §13.7"

- id: RECORD-INGRESS-SVC                 # delivery has no action and no checkpoint
  profile: delivery
  publish: "{P}.epr.{endpoint}.{instance}.{epoch}.svc.{endpoint}.{instance}.>"
  class: direct
  residuals: [INGRESS-JUNK, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Record write ingress; §13.2"

- id: CONTRACTS-INDEX                    # advisory, as describe is authoritative; delivery gets only what App. B lists
  profile: [endpoint-serve, supervisor]
  kv:
    bucket: records
    put: "contracts.{endpoint}"
  class: direct
  residuals: [KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Writer table contracts; §13.7"

# ---- timers ----
# The specification has an instance subscribe to its fires. The broker's scheduler stores a fire but delivers it to no subscriber
# (measured). So the subscribe row only follows the specification, and the durable does the work (design/cotal#timers).
- id: TIMER-REQUEST
  profile: endpoint-serve
  when:
    timers: true
  publish: "{P}.ept.{endpoint}.{instance}.{epoch}.*.schedule"
  class: direct
  residuals: [INGRESS-JUNK, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Timer schedule request"

- id: TIMER-FIRE
  profile: endpoint-serve
  when:
    timers: true
  subscribe: "{P}.ept.{endpoint}.{instance}.{epoch}.*.fire"
  class: direct
  residuals: [FIRE-REPLAY]
  cite: "§13.9 Timer fire consume"

- id: TIMER-FIRE-BIND
  profile: endpoint-serve
  when:
    timers: true
  consume:
    durable: fireD
    verbs: [info, next, ack]
  class: direct
  residuals: [FIRE-REPLAY, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Timer fire consume; §13.12 (fixed here)"

- id: MANAGER-TIMER-REQUEST              # a spawn's readiness deadline (§13.6 Bounded readiness)
  profile: supervisor
  publish: "{P}.ept.{endpoint}.{instance}.{epoch}.*.schedule"
  class: direct
  residuals: [INGRESS-JUNK, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§13.9 Timer schedule request; App. B supervisor"

- id: MANAGER-TIMER-FIRE
  profile: supervisor
  subscribe: "{P}.ept.{endpoint}.{instance}.{epoch}.*.fire"
  class: direct
  residuals: [FIRE-REPLAY]
  cite: "§13.9 Timer fire consume; App. B supervisor"

- id: MANAGER-TIMER-FIRE-BIND
  profile: supervisor
  consume:
    durable: fireD
    verbs: [info, next, ack]
  class: direct
  residuals: [FIRE-REPLAY, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Timer fire consume; §13.12 (fixed here)"

# ---- accepted decisions and pools: bind only ----
- id: EFFECTS-BIND                       # an endpoint that journals has decisions to effect or skip
  profile: endpoint-serve
  when:
    commands:
      any:
        class: journal
  consume:
    durable: effD
    verbs: [info, next, ack]
  class: direct
  residuals: [EFFECT-ONCE, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Accepted-fact consume"

- id: MANAGER-EFFECTS-BIND
  profile: supervisor
  consume:
    durable: effD
    verbs: [info, next, ack]
  class: direct
  residuals: [EFFECT-ONCE, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Accepted-fact consume; App. B supervisor"

- id: POOL-BIND                          # for the owning endpoint; its workers have no grant on the pool
  profile: endpoint-serve
  each: [pools as pool]
  consume:
    durable: poolD
    verbs: [info, next, ack]
  class: mediated
  residuals: [POOL-DRAIN, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Work-pool consume; §13.5 claim"

# ---- sessions: core only, both sides per session ----
- id: SESSION-IN
  profile: session-caller
  publish: "{P}.eps.{endpoint}.{sessionId}.{epoch}.in"
  class: direct
  residuals: [SESSION-FLOOD]
  cite: "§13.9 Session .in publish"

- id: SESSION-OUT-READ
  profile: session-caller
  subscribe: "{P}.eps.{endpoint}.{sessionId}.{epoch}.out"
  class: direct
  residuals: [SESSION-FLOOD]
  cite: "§13.9 Session .out subscribe"

- id: SESSION-OUT
  profile: session-serve
  publish: "{P}.eps.{endpoint}.{sessionId}.{epoch}.out"
  class: direct
  residuals: [SESSION-FLOOD]
  cite: "§13.9 Session .out publish"

- id: SESSION-IN-READ
  profile: session-serve
  subscribe: "{P}.eps.{endpoint}.{sessionId}.{epoch}.in"
  class: direct
  residuals: [SESSION-FLOOD]
  cite: "§13.9 Session .in subscribe"
