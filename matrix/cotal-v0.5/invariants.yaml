# Rules for every credential of this contract. Tokens count from 0 over the whole subject (§3): cotal is 0, the space 1, the kind 2.

# ---- senders cannot be forged (§3) ----
- code: C101
  kind: identity-token
  severity: error
  family: "{P}.chat.>"
  tokens:
    3: owner
    4: actor
  cite: "§3; §12 Publish only as oneself"

- code: C102
  kind: identity-token
  severity: error
  family: "{P}.inst.>"
  tokens:
    5: owner
    6: actor
  cite: "§3; §12 Publish only as oneself"

- code: C103
  kind: identity-token
  severity: error
  family: "{P}.svc.>"
  tokens:
    4: owner
    5: actor
  cite: "§3; §12 Publish only as oneself"

- code: C104
  kind: identity-token
  severity: error
  family: "$KV.cotal_presence_{space}.>"
  tokens:
    2: owner
    3: actor
  cite: "§6 own presence key; §12"

- code: C105                             # mode self: the target is the caller, uid included
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.self.>"
    - "{P}.ep.all.*.*.self.>"
  tokens:
    7: owner
    8: actor
    9: uid
  cite: "§13.2 self"

- code: C106                             # mode owner: never a foreign or wildcard target owner
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.owner.>"
    - "{P}.ep.all.*.*.owner.>"
    - "{P}.ep.one.*.*.child.>"
    - "{P}.ep.all.*.*.child.>"
  tokens:
    7: owner
    8: owner
    9: actor
    10: uid
  by: [redeemed]                        # its target owner is signed by the issuer: see C360
  cite: "§13.2 owner, child"

- code: C107
  kind: identity-token
  severity: error
  family: "{P}.ep.inst.*.*.*.owner.>"
  tokens:
    8: owner
    9: owner
    10: actor
    11: uid
  by: [redeemed]                        # its target owner is signed by the issuer: see C360
  cite: "§13.2 owner"

# ---- forbidden to all ----
- code: C130
  kind: never
  severity: error
  families: ["{P}.ctl.>", "{P}.control.>"]
  cite: "§13.11 The hard cut"

- code: C131                             # even the full view covers only the messaging plane, enumerated
  kind: never
  severity: error
  families:
    - "{P}.ep.>"
    - "{P}.epe.>"
    - "{P}.epf.>"
    - "{P}.epj.>"
    - "{P}.ept.>"
    - "{P}.epr.>"
    - "{P}.epw.>"
    - "{P}.eps.>"
    - "{P}.epc.>"
  profiles: [observer, admin]
  cite: "App. B Admin; §13.11"

# Only a note: Appendix B allows an agent "wider target patterns only per explicitly minted capability". Check that it was intended.
- code: C132
  kind: never
  severity: note
  families:
    - "{P}.ep.one.*.*.any.>"
    - "{P}.ep.all.*.*.any.>"
    - "{P}.ep.inst.*.*.*.any.>"
    - "{P}.epj.*.*.any.>"
  profiles: [agent]
  cite: "§13.2 any; App. B Agent pub.allow"

- code: C400                             # a live subscription would bypass the trusted reader
  kind: never
  severity: error
  families: ["{P}.dinbox.>", "{P}.dlv.>"]
  profiles: [agent, observer, admin, operator, probe, session-caller]
  cite: "§8 Durable backstop; §9 item 5"

- code: C401
  kind: never
  severity: error
  families: ["{P}.inst.>", "{P}.svc.>"]
  profiles: [observer]
  cite: "§9 Profiles: direct messages are invisible to an observer"

# ---- endpoint rails ----
- code: C140                             # a plain subscribe of the class rail would collect every nonce
  kind: queue-only
  severity: error
  family: "{P}.ep.one.>"
  queue:
    token: 4
  cite: "§13.2 Request subjects"

- code: C141                             # an instance answers as itself, in its own epoch
  kind: identity-token
  severity: error
  family: "{P}.ep.reply.>"
  tokens:
    5: instance
    6: epoch
  cite: "§13.2 Replies; §13.9 Reply publish"

# Only describe has a wildcard for the endpoint (§13.9), and only as an agent's untargeted request on the class rail.
- code: C402
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.all.>"
    - "{P}.ep.inst.>"
    - "{P}.ep.one.*.*.self.>"
    - "{P}.ep.one.*.*.owner.>"
    - "{P}.ep.one.*.*.any.>"
    - "{P}.ep.one.*.*.child.>"
    - "{P}.ep.one.*.*.ledger.>"
    - "{P}.ep.one.*.*.handle.>"
  token: 4
  cite: "§13.9 Caller grants"

- code: C403
  kind: pinned-token
  severity: error
  family: "{P}.ep.one.>"
  token: 4
  by: [agent]
  cite: "§13.9 Caller grants"

- code: C404
  kind: pinned-token
  severity: error
  family: "{P}.epj.>"
  token: 3
  cite: "§13.9 Caller grants, Journal submission append"

# ---- an agent's consumers, and the membership feed ----
- code: C388                             # the body of such a request chooses the filter
  kind: never
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{CHAT}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{CHAT}.*"
  profiles: [agent]
  cite: "§9 items 3 and 4; App. B Agent pub.deny"

- code: C389                             # an unpinned name reaches other users' consumers
  kind: pinned-token
  severity: error
  family: "$JS.API.CONSUMER.CREATE.{CHAT}.>"
  token: 5
  profiles: [agent]
  cite: "§9 item 4"

- code: C381
  kind: never
  severity: error
  families:
    - "$JS.API.STREAM.MSG.GET.{membership}"
    - "$JS.API.DIRECT.GET.{membership}"
    - "$JS.API.DIRECT.GET.{membership}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{membership}.*"
  cite: "§8 Derived channel-membership feed"

# ---- callers cannot be forged, in any form (§13.2) ----
- code: C201                            # untargeted: the caller's tokens follow the command
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.*.*.*.*"
    - "{P}.ep.all.*.*.*.*.*.*"
  tokens:
    6: owner
    7: actor
    8: uid
  cite: "§13.2 Request subjects"

- code: C202
  kind: identity-token
  severity: error
  family: "{P}.ep.inst.*.*.*.*.*.*.*"
  tokens:
    7: owner
    8: actor
    9: uid
  cite: "§13.2 Request subjects"

- code: C203
  kind: identity-token
  severity: error
  family: "{P}.ep.inst.*.*.*.self.>"
  tokens:
    8: owner
    9: actor
    10: uid
  cite: "§13.2 self"

- code: C204
  kind: identity-token
  severity: error
  family: "{P}.ep.inst.*.*.*.child.>"
  tokens:
    8: owner
    9: owner
    10: actor
    11: uid
  by: [redeemed]                        # its target owner is signed by the issuer: see C360
  cite: "§13.2 child"

- code: C205                            # one target token of another owner, then the caller
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.any.>"
    - "{P}.ep.all.*.*.any.>"
    - "{P}.ep.one.*.*.ledger.>"
    - "{P}.ep.all.*.*.ledger.>"
  tokens:
    8: owner
    9: actor
    10: uid
  cite: "§13.2 any, ledger"

- code: C206
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.inst.*.*.*.any.>"
    - "{P}.ep.inst.*.*.*.ledger.>"
  tokens:
    9: owner
    10: actor
    11: uid
  cite: "§13.2 any, ledger"

- code: C207
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.handle.>"
    - "{P}.ep.all.*.*.handle.>"
  tokens:
    10: owner
    11: actor
    12: uid
  cite: "§13.2 handle"

- code: C208
  kind: identity-token
  severity: error
  family: "{P}.ep.inst.*.*.*.handle.>"
  tokens:
    11: owner
    12: actor
    13: uid
  cite: "§13.2 handle"

- code: C209                            # submissions carry the caller and no nonce
  kind: identity-token
  severity: error
  family: "{P}.epj.*.*.*.*.*"
  tokens:
    5: owner
    6: actor
    7: uid
  cite: "§13.9 Journal submission append"

- code: C210
  kind: identity-token
  severity: error
  family: "{P}.epj.*.*.self.>"
  tokens:
    6: owner
    7: actor
    8: uid
  cite: "§13.2 Event and journal subjects"

- code: C211
  kind: identity-token
  severity: error
  families:
    - "{P}.epj.*.*.owner.>"
    - "{P}.epj.*.*.child.>"
  tokens:
    6: owner
    7: owner
    8: actor
    9: uid
  by: [redeemed]                        # its target owner is signed by the issuer: see C360
  cite: "§13.2 Event and journal subjects"

- code: C212
  kind: identity-token
  severity: error
  families:
    - "{P}.epj.*.*.any.>"
    - "{P}.epj.*.*.ledger.>"
  tokens:
    7: owner
    8: actor
    9: uid
  cite: "§13.2 Event and journal subjects"

- code: C213
  kind: identity-token
  severity: error
  family: "{P}.epj.*.*.handle.>"
  tokens:
    9: owner
    10: actor
    11: uid
  cite: "§13.2 Event and journal subjects"

- code: C214                            # a handle pins its whole target, never a wildcard
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.*.*.handle.>"
    - "{P}.ep.all.*.*.handle.>"
  token: 7
  cite: "§13.2 handle"

- code: C215
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.*.*.handle.>"
    - "{P}.ep.all.*.*.handle.>"
  token: 8
  cite: "§13.2 handle"

- code: C216
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.*.*.handle.>"
    - "{P}.ep.all.*.*.handle.>"
  token: 9
  cite: "§13.2 handle"

- code: C217                            # a ledger grant names its target owner; the wildcard is for operators
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.*.*.ledger.>"
    - "{P}.ep.all.*.*.ledger.>"
  token: 7
  cite: "§13.2 ledger"

- code: C218
  kind: pinned-token
  severity: error
  family: "{P}.ep.inst.*.*.*.ledger.>"
  token: 8
  cite: "§13.2 ledger"

# ---- what a handle confers (§13.6) ----
- code: C360                            # the caller's tokens follow the signed target owner
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.one.*.*.owner.>"
    - "{P}.ep.all.*.*.owner.>"
    - "{P}.ep.one.*.*.child.>"
    - "{P}.ep.all.*.*.child.>"
  tokens:
    8: owner
    9: actor
    10: uid
  profiles: [redeemed]
  cite: "§13.2 owner, child; §13.6 Capability handle"

- code: C361
  kind: identity-token
  severity: error
  families:
    - "{P}.ep.inst.*.*.*.owner.>"
    - "{P}.ep.inst.*.*.*.child.>"
  tokens:
    9: owner
    10: actor
    11: uid
  profiles: [redeemed]
  cite: "§13.2 owner, child; §13.6 Capability handle"

- code: C362
  kind: identity-token
  severity: error
  families:
    - "{P}.epj.*.*.owner.>"
    - "{P}.epj.*.*.child.>"
  tokens:
    7: owner
    8: actor
    9: uid
  profiles: [redeemed]
  cite: "§13.2 Event and journal subjects; §13.6 Capability handle"

- code: C363                            # never widened to every owner
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.*.*.owner.>"
    - "{P}.ep.all.*.*.owner.>"
    - "{P}.ep.one.*.*.child.>"
    - "{P}.ep.all.*.*.child.>"
  token: 7
  profiles: [redeemed]
  cite: "§13.2 An owner-mode grant is NEVER minted with a wildcard target owner"

- code: C364                            # compiling a handle never yields mode any
  kind: never
  severity: error
  families:
    - "{P}.ep.one.*.*.any.>"
    - "{P}.ep.all.*.*.any.>"
    - "{P}.ep.inst.*.*.*.any.>"
    - "{P}.epj.*.*.any.>"
  profiles: [redeemed]
  cite: "§13.6 Capability handle"

- code: C365                            # a handle names its commands; whole endpoints are not conferred
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.one.>"
    - "{P}.ep.all.>"
  token: 5
  profiles: [redeemed]
  cite: "§13.6 Capability handle"

- code: C366
  kind: pinned-token
  severity: error
  family: "{P}.epj.>"
  token: 4
  profiles: [redeemed]
  cite: "§13.6 Capability handle"

- code: C367
  kind: pinned-token
  severity: error
  family: "{P}.ep.inst.>"
  token: 6
  profiles: [redeemed]
  cite: "§13.6 Capability handle"

- code: C368
  kind: pinned-token
  severity: error
  families:
    - "{P}.ep.inst.*.*.*.owner.>"
    - "{P}.ep.inst.*.*.*.child.>"
  token: 8
  profiles: [redeemed]
  cite: "§13.2 An owner-mode grant is NEVER minted with a wildcard target owner"

- code: C369
  kind: pinned-token
  severity: error
  families:
    - "{P}.epj.*.*.owner.>"
    - "{P}.epj.*.*.child.>"
  token: 6
  profiles: [redeemed]
  cite: "§13.2 An owner-mode grant is NEVER minted with a wildcard target owner"

# ---- an instance publishes as itself, in its own epoch: the five planes that carry it (§13.9) ----
- code: C221
  kind: identity-token
  severity: error
  families:
    - "{P}.epe.>"
    - "{P}.epr.>"
  tokens:
    3: endpoint
    4: instance
    5: epoch
  cite: "§13.9 Events, Record write ingress"

- code: C222
  kind: identity-token
  severity: error
  families:
    - "{P}.ept.*.*.*.*.schedule"
  tokens:
    3: endpoint
    4: instance
    5: epoch
  cite: "§13.9 Timer schedule request"

- code: C223                            # the timer writer arms for every instance
  kind: pinned-token
  severity: error
  families:
    - "{P}.epe.>"
    - "{P}.epr.>"
    - "{P}.ept.>"
    - "{P}.eps.>"
  token: 5
  by: [timer-writer]
  cite: "§13.1 process epoch; §13.9"

- code: C225
  kind: pinned-token
  severity: error
  family: "{P}.eps.>"
  token: 4
  cite: "§13.9 Session .in, .out"

- code: C227                            # nor a standing subscription
  kind: never
  severity: error
  family: "{P}.eps.>"
  profiles: [agent, operator, endpoint-serve, supervisor, delivery]
  cite: "§13.6 Session; §13.9 Serve grants"

# ---- a writer names its endpoint or run (§13.9) ----
- code: C249
  kind: pinned-token
  severity: error
  family: "{P}.epw.>"
  token: 3
  cite: "§13.9 Work-pool enqueue"

- code: C256                            # one run's driver, one run's journal
  kind: pinned-token
  severity: error
  family: "{P}.wfj.>"
  token: 3
  cite: "§14.6 no wildcard form"

# ---- reads of the control surface that are for no profile (§13.9 Mediated reads) ----
- code: C285                            # no read by request body on stores that do not need it
  kind: never
  severity: error
  families:
    - "$JS.API.STREAM.MSG.GET.{EPJ}"
    - "$JS.API.STREAM.MSG.GET.{EPT_REQ}"
    - "$JS.API.STREAM.MSG.GET.{EPR}"
    - "$JS.API.STREAM.MSG.GET.{EPE}"
    - "$JS.API.STREAM.MSG.GET.{EPC}"
    - "$JS.API.STREAM.MSG.GET.{WFJ}"
  cite: "§13.9 Mediated reads"

- code: C287                            # a follower may answer a direct get, and the holder chooses the reply subject
  kind: never
  severity: error
  families:
    - "$JS.API.DIRECT.GET.{EPJ}"
    - "$JS.API.DIRECT.GET.{EPJ}.>"
    - "$JS.API.DIRECT.GET.{EPT_REQ}"
    - "$JS.API.DIRECT.GET.{EPT_REQ}.>"
    - "$JS.API.DIRECT.GET.{EPR}"
    - "$JS.API.DIRECT.GET.{EPR}.>"
    - "$JS.API.DIRECT.GET.{EPE}"
    - "$JS.API.DIRECT.GET.{EPE}.>"
    - "$JS.API.DIRECT.GET.{EPF}"
    - "$JS.API.DIRECT.GET.{EPF}.>"
    - "$JS.API.DIRECT.GET.{EPW}"
    - "$JS.API.DIRECT.GET.{EPW}.>"
    - "$JS.API.DIRECT.GET.{EPT}"
    - "$JS.API.DIRECT.GET.{EPT}.>"
    - "$JS.API.DIRECT.GET.{WFJ}"
    - "$JS.API.DIRECT.GET.{WFJ}.>"
    - "$JS.API.DIRECT.GET.{records}"
    - "$JS.API.DIRECT.GET.{records}.>"
    - "$JS.API.DIRECT.GET.{auth}"
    - "$JS.API.DIRECT.GET.{auth}.>"
  cite: "§13.9 Mediated reads, Read service"

- code: C295                            # the contract store has no consumer
  kind: never
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPC}"
    - "$JS.API.CONSUMER.CREATE.{EPC}.>"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPC}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPC}.*"
  cite: "§13.9 a replay of one message per subject has no consumer"

- code: C390                             # neither form carries the filter, so no profile has them on the control surface
  kind: never
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPJ}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPJ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPT_REQ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPR}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPR}.*"
    - "$JS.API.CONSUMER.CREATE.{EPE}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPE}.*"
    - "$JS.API.CONSUMER.CREATE.{EPF}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPF}.*"
    - "$JS.API.CONSUMER.CREATE.{EPW}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPW}.*"
    - "$JS.API.CONSUMER.CREATE.{EPT}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPT}.*"
    - "$JS.API.CONSUMER.CREATE.{WFJ}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{WFJ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPC}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{EPC}.*"
    - "$JS.API.CONSUMER.CREATE.{records}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{records}.*"
    - "$JS.API.CONSUMER.CREATE.{auth}"
    - "$JS.API.CONSUMER.DURABLE.CREATE.{auth}.*"
  cite: "§13.9 Consumer-name grammar"

- code: C391                             # every consumer name in a grant is a literal
  kind: pinned-token
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPJ}.>"
    - "$JS.API.CONSUMER.DELETE.{EPJ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}.>"
    - "$JS.API.CONSUMER.DELETE.{EPT_REQ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPR}.>"
    - "$JS.API.CONSUMER.DELETE.{EPR}.*"
    - "$JS.API.CONSUMER.CREATE.{EPE}.>"
    - "$JS.API.CONSUMER.DELETE.{EPE}.*"
    - "$JS.API.CONSUMER.CREATE.{EPF}.>"
    - "$JS.API.CONSUMER.DELETE.{EPF}.*"
    - "$JS.API.CONSUMER.CREATE.{EPW}.>"
    - "$JS.API.CONSUMER.DELETE.{EPW}.*"
    - "$JS.API.CONSUMER.CREATE.{EPT}.>"
    - "$JS.API.CONSUMER.DELETE.{EPT}.*"
    - "$JS.API.CONSUMER.CREATE.{WFJ}.>"
    - "$JS.API.CONSUMER.DELETE.{WFJ}.*"
    - "$JS.API.CONSUMER.CREATE.{EPC}.>"
    - "$JS.API.CONSUMER.DELETE.{EPC}.*"
    - "$JS.API.CONSUMER.CREATE.{records}.>"
    - "$JS.API.CONSUMER.DELETE.{records}.*"
    - "$JS.API.CONSUMER.CREATE.{auth}.>"
    - "$JS.API.CONSUMER.DELETE.{auth}.*"
  token: 5
  cite: "§13.9 Consumer-name grammar, Mediated reads"

- code: C392
  kind: pinned-token
  severity: error
  families:
    - "$JS.API.CONSUMER.MSG.NEXT.{EPJ}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPT_REQ}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPR}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPE}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPF}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPW}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPT}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{WFJ}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPC}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{records}.*"
    - "$JS.API.CONSUMER.MSG.NEXT.{auth}.*"
  token: 6
  cite: "§13.9 Consumer-name grammar, Mediated reads"

- code: C393
  kind: pinned-token
  severity: error
  families:
    - "$JS.ACK.{EPJ}.>"
    - "$JS.ACK.{EPT_REQ}.>"
    - "$JS.ACK.{EPR}.>"
    - "$JS.ACK.{EPE}.>"
    - "$JS.ACK.{EPF}.>"
    - "$JS.ACK.{EPW}.>"
    - "$JS.ACK.{EPT}.>"
    - "$JS.ACK.{WFJ}.>"
    - "$JS.ACK.{EPC}.>"
    - "$JS.ACK.{records}.>"
    - "$JS.ACK.{auth}.>"
  token: 3
  cite: "§13.9 Consumer-name grammar, Mediated reads"

- code: C315
  kind: never
  severity: error
  family: "$JS.ACK.{auth}.>"
  cite: "§13.9 Auth-ledger enumeration"

# ---- forbidden on a protected store (§13.9, §13.12 Retention floor) ----
- code: C330
  kind: never
  severity: error
  families:
    - "$JS.API.STREAM.DELETE.{EPJ}"
    - "$JS.API.STREAM.DELETE.{EPT_REQ}"
    - "$JS.API.STREAM.DELETE.{EPR}"
    - "$JS.API.STREAM.DELETE.{EPE}"
    - "$JS.API.STREAM.DELETE.{EPF}"
    - "$JS.API.STREAM.DELETE.{EPW}"
    - "$JS.API.STREAM.DELETE.{EPT}"
    - "$JS.API.STREAM.DELETE.{WFJ}"
    - "$JS.API.STREAM.DELETE.{EPC}"
    - "$JS.API.STREAM.DELETE.{records}"
    - "$JS.API.STREAM.DELETE.{auth}"
  cite: "§13.12 Retention floor; Choice 13"

- code: C332
  kind: never
  severity: error
  families:
    - "$JS.API.STREAM.PURGE.{EPJ}"
    - "$JS.API.STREAM.PURGE.{EPT_REQ}"
    - "$JS.API.STREAM.PURGE.{EPR}"
    - "$JS.API.STREAM.PURGE.{EPE}"
    - "$JS.API.STREAM.PURGE.{EPF}"
    - "$JS.API.STREAM.PURGE.{EPW}"
    - "$JS.API.STREAM.PURGE.{EPT}"
    - "$JS.API.STREAM.PURGE.{EPC}"
    - "$JS.API.STREAM.PURGE.{records}"
    - "$JS.API.STREAM.PURGE.{auth}"
  cite: "§13.12 Retention floor"

- code: C334                            # no profile has a use for these, on any store
  kind: never
  severity: error
  families:
    - "$JS.API.STREAM.MSG.DELETE.*"
    - "$JS.API.STREAM.SNAPSHOT.*"
    - "$JS.API.STREAM.RESTORE.*"
    - "$JS.API.CONSUMER.PAUSE.*.*"
    - "$JS.API.CONSUMER.RESET.*.*"
    - "$JS.API.CONSUMER.UNPIN.*.*"
  cite: "§13.9 closed verb list"

- code: C335
  kind: never
  severity: error
  families:
    - "$JS.API.CONSUMER.DELETE.{EPJ}.*"
    - "$JS.API.CONSUMER.DELETE.{EPT_REQ}.*"
    - "$JS.API.CONSUMER.DELETE.{EPR}.*"
    - "$JS.API.CONSUMER.DELETE.{EPC}.*"
  cite: "§13.9 Deletes beyond these rows"

# ---- lifetimes ----
- code: C350
  kind: lifetime
  severity: error
  class: none
  only: [auth-scanner, records-scanner]
  cite: "§13.13; Choice 11"

- code: C1351
  kind: lifetime
  title: a standing credential expires within 30 days
  severity: error
  class: standing
  max: 720h
  cite: "§13.1; Choice 11 (30 days fixed here)"

- code: C1352
  kind: lifetime
  title: a one-shot credential expires within an hour
  severity: error
  class: one-shot
  max: 1h
  cite: "§13.1; Choice 11 (an hour fixed here)"

# ---- target tokens on the instance rail and in submissions: pinned as they are on the class rail (C214 to C217) ----
- code: C371
  kind: pinned-token
  severity: error
  family: "{P}.ep.inst.*.*.*.handle.>"
  token: 8
  cite: "§13.2 handle"

- code: C372
  kind: pinned-token
  severity: error
  family: "{P}.ep.inst.*.*.*.handle.>"
  token: 9
  cite: "§13.2 handle"

- code: C373
  kind: pinned-token
  severity: error
  family: "{P}.ep.inst.*.*.*.handle.>"
  token: 10
  cite: "§13.2 handle"

- code: C374
  kind: pinned-token
  severity: error
  family: "{P}.epj.*.*.handle.>"
  token: 6
  cite: "§13.2 handle, Event and journal subjects"

- code: C375
  kind: pinned-token
  severity: error
  family: "{P}.epj.*.*.handle.>"
  token: 7
  cite: "§13.2 handle, Event and journal subjects"

- code: C376
  kind: pinned-token
  severity: error
  family: "{P}.epj.*.*.handle.>"
  token: 8
  cite: "§13.2 handle, Event and journal subjects"

- code: C377
  kind: pinned-token
  severity: error
  family: "{P}.epj.*.*.ledger.>"
  token: 6
  cite: "§13.2 ledger, Event and journal subjects"

# ---- no untrusted holder can make the broker write to an authoritative store (Choice 15, design/cotal#topologies) ----
- code: C690
  title: no untrusted credential can have the broker place bytes in a store that decides
  kind: no-deputy
  severity: error
  topologies: [split]
  profiles: {trust: untrusted}
  on: {account: authority}
  cite: "§9 Consumer-delivery confused deputy; Choice 15"

- code: C691                             # the specification's single account has this known weakness, so split is the default
  title: no untrusted credential can have the broker place bytes in a store that decides
  kind: no-deputy
  severity: warning
  topologies: [single]
  profiles: {trust: untrusted}
  on: {account: authority}
  cite: "§9 Consumer-delivery confused deputy; Choice 15"
