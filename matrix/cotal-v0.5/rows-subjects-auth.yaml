# Rows of the trusted auth path, of the operations that retire a lifecycle, and of the auth callout (§10, §13.1, §13.9, §13.13). The only
# other profile with a grant on the auth store is the one that creates it.

# ---- the auth path ----
- id: LEDGER-PUT                         # excludes the plane claim
  profile: auth
  each: ["['session.*', 'cred.*.*', 'gate.*', 'epgate.*.*', 'epcred.*.*.*', 'stage.>', 'srcgate.*.*', 'bysrc.*.*.*.*'] as key"]
  kv:
    bucket: auth
    put: "{key}"
  class: mediated
  residuals: [LEDGER-WRITE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Session ledger, Credential ledger; §13.1"

- id: LEDGER-GET
  profile: [auth, auth-reader]
  read:
    bucket: auth
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Credential ledger"

- id: LEDGER-INFO
  profile: [auth, auth-reader]
  stream:
    bucket: auth
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.12 auth shape"

- id: LEDGER-EVICT
  profile: auth
  account: space
  each: ["[evict-principal, principal-liveness, plane-liveness] as command"]
  publish: "{P}.ep.one.delivery.{command}.{cT}.*"        # untargeted: the principal is an argument and may no longer be mapped
  class: direct
  residuals: [EVICT-CALL, REQUEST-UNTRUSTED]
  cite: "§13.1; App. B delivery; §13.9 Request publish"

- id: PLANE-PUT
  profile: auth-barrier
  kv:
    bucket: auth
    put: "plane"                         # exact arity, never plane.>
  class: mediated
  residuals: [PLANE-SEIZE, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.13; §13.9 Credential ledger"

# ---- the sealed scanners ----
- id: SCAN-API-INFO
  profile: [auth-scanner, records-scanner]
  api: "INFO"
  class: mediated
  residuals: [SEALED-SCAN, REDIRECT-API, USAGE]
  cite: "§13.9 Auth-ledger enumeration, Obligation enumeration"

- id: SCAN-AUTH-INFO
  profile: auth-scanner
  stream:
    bucket: auth
    verbs: [info]
  class: mediated
  residuals: [SEALED-SCAN, META, REDIRECT-API]
  cite: "§13.9 Auth-ledger enumeration"

- id: SCAN-AUTH
  profile: auth-scanner
  consume:
    durable: ledgerScanD
    verbs: [create, info, next, delete]
  class: mediated
  residuals: [SEALED-SCAN, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Auth-ledger enumeration"

- id: SCAN-RECORDS-INFO
  profile: records-scanner
  stream:
    bucket: records
    verbs: [info]
  class: mediated
  residuals: [SEALED-SCAN, META, REDIRECT-API]
  cite: "§13.9 Obligation enumeration"

- id: SCAN-RECORDS
  profile: records-scanner
  consume:
    durable: recordsScanD
    verbs: [create, info, next, delete]
  class: mediated
  residuals: [SEALED-SCAN, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Obligation enumeration"

# ---- the auth endpoint's listener and its caller ----
- id: LISTENER-SERVE
  profile: auth-listener
  serve:
    subject: "{P}.ep.one.auth.>"         # the only rail that the specification does not enumerate by command
    queue: auth
  class: mediated
  residuals: [ALIAS-GATE, INGRESS-EPOCH]
  cite: "§13.9 Auth endpoint rail"

- id: LISTENER-REPLY
  profile: auth-listener
  publish: "{P}.ep.reply.auth.{instance}.{epoch}.*.*.*.*"
  class: mediated
  residuals: [REPLY-ADDRESS]
  cite: "§13.9 Auth endpoint rail; §13.2 Replies"

- id: LISTENER-API-INFO
  profile: auth-listener
  account: authority                     # the account of the store that it reads
  api: "INFO"
  class: mediated
  residuals: [REDIRECT-API, USAGE]
  cite: "§13.9 Auth endpoint rail"

- id: LISTENER-GATE-GET
  profile: auth-listener
  read:                                  # one row, epgate; the body selects it
    bucket: auth
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Auth endpoint rail; Choice 6"

- id: RETIRE-REQUEST
  profile: retirement-requester
  publish: "{P}.ep.one.auth.retire-lifecycle.handle.{tOwner}.{tActor}.{tUid}.{cT}.*"
  class: mediated
  residuals: [RETIRE-ASK]
  cite: "§13.9 Retirement requester"

# ---- one retirement operation ----
- id: CLEANER-POOL                       # it publishes no message of its own
  profile: retirement-cleaner
  each: [pools as pool]
  consume:
    durable: poolD
    verbs: [info, next, ack]
  class: mediated
  residuals: [ACK-SUPPRESS, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Terminal pool cleanup"

- id: CLEANER-FACTS-GET
  profile: retirement-cleaner
  read:
    stream: EPF
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Terminal pool cleanup"

- id: EXECUTOR-LEASE
  profile: retirement-executor
  each: [pools as pool]
  kv:
    bucket: records
    put: "lease.{endpoint}.{pool}.>"
  class: mediated
  residuals: [SETTLE-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Retirement settlement"

- id: EXECUTOR-TERMINAL
  profile: retirement-executor
  each: [pools as pool]
  publish: "{P}.epf.{endpoint}.wrk.{pool}.>"
  class: mediated
  residuals: [SETTLE-FORGE, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§13.9 Retirement settlement"

- id: EXECUTOR-FACTS-GET
  profile: retirement-executor
  read:
    stream: EPF
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Retirement settlement"

- id: EXECUTOR-RECORDS-GET
  profile: retirement-executor
  read:
    bucket: records
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Retirement settlement"

- id: EXECUTOR-RECORDS-INFO
  profile: retirement-executor
  stream:
    bucket: records
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.9 Retirement settlement; §13.12 records shape"

- id: EXECUTOR-API-INFO
  profile: retirement-executor
  api: "INFO"
  class: mediated
  residuals: [REDIRECT-API, USAGE]
  cite: "§13.9 Retirement settlement"

# ---- drain repairs: exactly one subject each ----
- id: APPLY-COMMIT
  profile: drain-applier
  kv:
    bucket: records
    put: "{commit...}"                   # one case of a closed list, so no head or authority kind can be named
  class: mediated
  residuals: [ONE-SUBJECT, KILL-LIVE, KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Drain commit applier; §13.8"

- id: RECONCILE-ITEM
  profile: drain-reconciler
  publish: "{P}.epw.{endpoint}.{pool}.{cOwner}.{cActor}.{cUid}.{id}"
  class: mediated
  residuals: [ONE-SUBJECT, KILL-LIVE, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Drain route reconciler; §13.8"

- id: CANCEL-EFFECT
  profile: drain-canceller
  publish: "{P}.epf.{endpoint}.{completion...}"
  class: mediated
  residuals: [ONE-SUBJECT, KILL-LIVE, REDIRECT-ACK, HEADER-ORACLE]
  cite: "§13.9 Drain effects canceller; §13.8"

# ---- auth callout ----
- id: CALLOUT-HEAR
  profile: callout
  system:
    subscribe: "REQ.USER.AUTH"
  class: mediated
  residuals: [CALLOUT-ANY]
  cite: "§10 Auth callout"

- id: CALLOUT-ANSWER                     # the server's own reply inbox, which it names in the request
  profile: callout
  publish: "$SYS._INBOX.*.*"
  class: mediated
  residuals: [CALLOUT-ANY]
  cite: "§10 Auth callout (fixed here)"
