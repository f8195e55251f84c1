# Rows of the profiles that decide and record for an endpoint, and of the space's own writers (§13.9). Every STREAM.MSG.GET here gates a
# write, so the leader answers it. Its body selects the message, so the holder is trusted with the whole store (§13.9 Read service).

# ---- canonicalizer ----
- id: CANON-CONSUME
  profile: canonicalizer
  consume:
    durable: canonD
    verbs: [create, info, next, ack]
  class: mediated
  residuals: [DECIDE-ANY, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Canonicalizer consume"

- id: CANON-OCCUPANCY                    # counts a virtual endpoint's pools during admission
  profile: canonicalizer
  each: [pools as pool]
  consume:
    durable: poolD
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.6 Virtual endpoints; §13.9 Virtual-endpoint activation watch"

- id: CANON-DECIDE
  profile: canonicalizer
  each: ["['dec.>', 'quar.>', 'goal.*.*.*.*.bind'] as fact"]
  publish: "{P}.epf.{endpoint}.{fact}"
  class: mediated
  residuals: [DECIDE-ANY, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Canonical decisions"

- id: CANON-FACTS-GET
  profile: canonicalizer
  read:                                  # reads the winner of a lost create, and the work terminal for the re-enqueue test
    stream: EPF
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Canonicalizer CAS-winner"

- id: CANON-ENQUEUE
  profile: canonicalizer
  publish: "{P}.epw.{endpoint}.>"
  class: mediated
  residuals: [ENQUEUE-ANY, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Work-pool enqueue"

- id: CANON-POOL-PROBE
  profile: canonicalizer
  read:                                  # an absent item re-arms work, so a follower must not answer
    stream: EPW
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Work-pool reconciliation probe"

- id: ACTIVATION-WATCH                   # it may watch but never drain
  profile: activator
  consume:
    durable: poolD
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.9 Virtual-endpoint activation watch"

# ---- commit, and goal-writer: commit and bind ----
- id: COMMIT-FACTS                       # enumerated, without denies; never dec or quar
  profile: [commit, goal-writer]
  each: ["['goal.*.*.*.*.result', 'eff.>', 'receipt.>', 'wrk.>', 'cp.>'] as fact"]
  publish: "{P}.epf.{endpoint}.{fact}"
  class: mediated
  residuals: [COMMIT-ANY, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Result facts"

- id: COMMIT-FACTS-GET
  profile: [commit, goal-writer]
  read:
    stream: EPF
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Result facts"

- id: COMMIT-RECORDS
  profile: [commit, goal-writer]
  each: ["[goal, cp, lease, goaleff, epname] as kind"]
  kv:
    bucket: records
    put: "{kind}.{endpoint}.>"
  class: mediated
  residuals: [COMMIT-ANY, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Claim / action / checkpoint commits, Lease issue"

- id: COMMIT-MIGRATION
  profile: [commit, goal-writer]
  kv:
    bucket: records
    put: "epmig.{endpoint}"              # one manifest per endpoint
  class: mediated
  residuals: [COMMIT-ANY, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Claim / action / checkpoint commits; §13.7 epmig"

- id: COMMIT-RECORDS-GET
  profile: [commit, goal-writer]
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Claim / action / checkpoint commits"

- id: GOAL-BIND
  profile: goal-writer
  publish: "{P}.epf.{endpoint}.goal.*.*.*.*.bind"
  class: mediated
  residuals: [DECIDE-ANY, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.7 goalidx; §13.4 goal-bind"

- id: GOAL-INDEX
  profile: goal-writer
  kv:
    bucket: records
    put: "goalidx.{endpoint}.>"
  class: mediated
  residuals: [COMMIT-ANY, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.7 goalidx"

# ---- admission mediator ----
- id: OBLIG-PUT
  profile: admission-mediator
  kv:
    bucket: records
    put: "oblig.*.{endpoint}.*.*.*.*"    # any target, which is known only when the request arrives
  class: mediated
  residuals: [OBLIG-REWRITE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Acceptance obligation; §13.8"

- id: OBLIG-RECORDS-GET                  # the obligation, the target's head, the endpoint's governance head and policy
  profile: admission-mediator
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Acceptance obligation"

- id: OBLIG-FACTS-GET
  profile: admission-mediator
  read:
    stream: EPF
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Acceptance obligation"

- id: OBLIG-RECORDS-INFO
  profile: admission-mediator
  stream:                                # the store's configuration is verified at bind
    bucket: records
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.12 records shape"

- id: OBLIG-REJECT
  profile: admission-mediator
  publish: "{P}.epf.{endpoint}.dec.>"    # the terminal rejection must compete for the acceptance's own subject
  class: mediated
  residuals: [FORGE-ACCEPT, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Acceptance obligation; §13.8"

# ---- contract artifacts ----
- id: CONTRACT-PUBLISH
  profile: contract-publisher
  publish: "{P}.epc.*"
  class: mediated
  residuals: [ARTIFACT-SQUAT, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Contract-artifact publication"

- id: CONTRACT-READ
  profile: [contract-publisher, read-mediator]
  read:                                  # callers fetch through the mediator: the content is public, but a redirected reply is a risk
    stream: EPC
    how: direct-get
    key: "{P}.epc.>"
    why: data
  class: direct
  residuals: [REDIRECT-STORED-GET]
  cite: "§13.9 Contract-artifact read"

# ---- record writers, one per kind ----
- id: RECW-CONSUME
  profile: record-writer
  consume:
    durable: recwD
    verbs: [create, info, next, ack]
  class: mediated
  residuals: [RECORD-FORGE, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Record writer consume"

- id: RECW-PUT
  profile: record-writer
  each: ["['*'] as owner", "['*'] as actor", "['*'] as uid", "[spec, status] as half"]   # every caller's keys, not the writer's own
  kv:
    bucket: records
    put: "{kind.key}.{half}"
    unbound: "*"
  class: mediated
  residuals: [RECORD-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Record writer consume, Writer table"

- id: RECW-GET
  profile: record-writer
  read:                                  # the mapping's epoch, which is current only in state active
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Record writer consume"

# ---- timer writer ----
- id: TIMERW-CONSUME
  profile: timer-writer
  consume:
    durable: timerD
    verbs: [create, info, next, ack]
  class: mediated
  residuals: [TIMER-FORGE, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Timer request consume"

- id: TIMERW-ARM
  profile: timer-writer
  publish: "{P}.ept.*.*.*.*.armed"       # for every endpoint: the target comes from the request's subject
  class: mediated
  residuals: [TIMER-FORGE, EXHAUST, REDIRECT-ACK, REDIRECT-SCHEDULE, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Timer request consume; §13.12"

- id: TIMERW-RECORDS-GET
  profile: timer-writer
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Timer request consume"

- id: TIMERW-ARMED-GET
  profile: timer-writer
  read:                                  # reads the sequence that arming expects; the broker's comparison is the fence
    stream: EPT
    how: msg-get
    why: cas-pinning
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Timer request consume"

# ---- lifecycle heads ----
- id: HEAD-PUT                           # active, retiring, retired; never deleted
  profile: lifecycle-minter
  kv:
    bucket: records
    put: "lifecycle.{owner}.{actor}"
  class: mediated
  residuals: [HEAD-REWRITE, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Lifecycle mapping; §13.1"

- id: UID-PUT
  profile: lifecycle-minter
  kv:
    bucket: records
    put: "uid.{uid}"
  class: mediated
  residuals: [HEAD-REWRITE, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.1 reservation; §13.7 uid"

- id: FRONTIER-PUT
  profile: lifecycle-minter
  when:
    retirement: true
  kv:
    bucket: records
    put: "frontier.{uid}"
  class: mediated
  residuals: [HEAD-REWRITE, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.7 frontier; §13.1"

- id: MAPPING-GET
  profile: [lifecycle-minter, mapping-reader, auth-reader]
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads; §13.7 lifecycle head"

- id: MAPPING-INFO
  profile: [lifecycle-minter, mapping-reader, auth-reader]
  stream:
    bucket: records
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.12 records shape"

# ---- registration: governance, policies, service specs ----
- id: REG-PUT
  profile: registration
  each: ["['govern.{endpoint}', 'policy.{endpoint}.*', 'svc.{endpoint}.{instance}.spec'] as key"]
  kv:
    bucket: records
    put: "{key}"
  class: mediated
  residuals: [GOVERN-REWRITE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Governance head, Writer table svc; §13.7"

- id: REG-GET
  profile: registration
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Governance head"

# ---- trust anchors and handles ----
- id: SIGNER-PUT
  profile: space-operator
  each: ["[spec, status] as half"]
  kv:
    bucket: records
    put: "signer.*.{half}"
  class: mediated
  residuals: [ANCHOR-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Writer table signer"

- id: HANDLE-PUT                         # the writer itself keeps spec create-only and status monotonic
  profile: handle-writer
  each: ["[spec, status] as half"]
  kv:
    bucket: records
    put: "handle.*.*.{half}"
  class: mediated
  residuals: [HANDLE-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Writer table handle"
