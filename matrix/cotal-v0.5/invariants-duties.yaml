# The exact publish and subscribe permissions of each duty, from the table in §13.9, with the holder's own value in every pinned token. A
# JWT does not state list parameters, so for an existing credential the rules on literal tokens below check those.

# ---- subscriptions: only their own inbox (§2, §13.9) ----
- code: C700
  kind: confined
  title: duties that hear their own replies hear nothing else
  severity: error
  direction: subscribe
  profiles: [canonicalizer, activator, commit, goal-writer, admission-mediator, registration, run-records, contract-publisher,
             timer-writer, record-writer, space-operator, handle-writer, mapping-reader, lifecycle-minter, run-driver, run-purger,
             auth-barrier, auth-scanner, records-scanner, retirement-cleaner, retirement-executor, drain-applier,
             drain-reconciler, drain-canceller, provisioner, inspector, connection-evictor, doctor, claims-pusher, auth-reader]
  within: ["_INBOX_{connId}.>"]
  cite: "§2; §13.9 its own connection-scoped reply inbox"

- code: C701                             # the class rail, in the endpoint's own queue group; requests carry no epoch
  kind: confined
  title: an instance hears its endpoint's requests, its own rail and its fires
  severity: error
  direction: subscribe
  profiles: [endpoint-serve]
  within:
    - "_INBOX_{connId}.>"
    - {family: "{P}.ep.one.{endpoint}.{k.name}.>", queue: "{endpoint}", each: [commands as k]}
    - {family: "{P}.ep.all.{endpoint}.{k.name}.>", each: [commands as k]}
    - {family: "{P}.ep.inst.{endpoint}.{instance}.{k.name}.>", each: [commands as k]}
    - {family: "{P}.ep.one.{endpoint}.describe.>", queue: "{endpoint}"}
    - "{P}.ep.all.{endpoint}.describe.>"
    - "{P}.ep.inst.{endpoint}.{instance}.describe.>"
    - {family: "{P}.ep.one.{endpoint}.cancel.>", queue: "{endpoint}", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.all.{endpoint}.cancel.>", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.inst.{endpoint}.{instance}.cancel.>", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.one.{endpoint}.resume.>", queue: "{endpoint}", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.all.{endpoint}.resume.>", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.inst.{endpoint}.{instance}.resume.>", when: {commands: {any: {action: true}}}}
    - {family: "{P}.ep.one.{endpoint}.{command}.>", queue: "{endpoint}", each: ["[lease, commit] as command"], when: {pools: present}}
    - {family: "{P}.ep.all.{endpoint}.{command}.>", each: ["[lease, commit] as command"], when: {pools: present}}
    - {family: "{P}.ep.inst.{endpoint}.{instance}.{command}.>", each: ["[lease, commit] as command"], when: {pools: present}}
    - {family: "{P}.ept.{endpoint}.{instance}.{epoch}.*.fire", when: {timers: true}}
  cite: "§13.9 Serve subscribe, Timer fire consume"

- code: C702
  kind: confined
  title: whoever asks hears replies to itself alone
  severity: error
  direction: subscribe
  profiles: [auth, retirement-requester]
  within: ["_INBOX_{connId}.>", "{P}.ep.reply.*.*.*.{owner}.{actor}.{uid}.*"]
  cite: "§13.2 Replies; §13.9 Reply subscribe, Retirement requester"

- code: C703
  kind: confined
  title: the auth listener hears its class rail in its group
  severity: error
  direction: subscribe
  profiles: [auth-listener]
  within: ["_INBOX_{connId}.>", {family: "{P}.ep.one.auth.>", queue: auth}]
  cite: "§13.9 Auth endpoint rail"

- code: C706
  kind: confined
  title: a callout hears the server's question
  severity: error
  direction: subscribe
  profiles: [callout]
  within: ["_INBOX_{connId}.>", "$SYS.REQ.USER.AUTH"]
  cite: "§10 Auth callout"

- code: C707                             # if minted before any account is known, it covers every account of the broker
  kind: confined
  title: the observer hears connects and disconnects
  severity: error
  direction: subscribe
  profiles: [membership-observer]
  within:
    - "_INBOX_{connId}.>"
    - "$SYS.ACCOUNT.{account}.CONNECT"
    - {family: "$SYS.ACCOUNT.*.CONNECT", when: {account: absent}}
    - "$SYS.ACCOUNT.{account}.DISCONNECT"
    - {family: "$SYS.ACCOUNT.*.DISCONNECT", when: {account: absent}}
  cite: "§8 Derived channel-membership feed; App. B Scoped host profiles"

# ---- an endpoint's instances, sessions and runs: what they publish ----
- code: C710
  kind: confined
  title: an instance publishes as itself, in its own epoch
  severity: error
  profiles: [endpoint-serve]
  within:
    - "{P}.ep.reply.{endpoint}.{instance}.{epoch}.*.*.*.*"
    - "{P}.epe.{endpoint}.{instance}.{epoch}.>"
    - "{P}.epr.{endpoint}.{instance}.{epoch}.svc.{endpoint}.{instance}.>"
    - "{P}.epr.{endpoint}.{instance}.{epoch}.goal.{endpoint}.>"
    - "{P}.epr.{endpoint}.{instance}.{epoch}.cp.{endpoint}.>"
    - {family: "{P}.epr.{endpoint}.{instance}.{epoch}.{kind}.>", each: [kinds as kind]}
    - {family: "{P}.ept.{endpoint}.{instance}.{epoch}.*.schedule", when: {timers: true}}
    - "$KV.cotal_records_{space}.contracts.{endpoint}"
    - {family: "$JS.API.CONSUMER.INFO.{EPF}.eff_{endpoint}", when: {commands: {any: {class: journal}}}}
    - {family: "$JS.API.CONSUMER.MSG.NEXT.{EPF}.eff_{endpoint}", when: {commands: {any: {class: journal}}}}
    - {family: "$JS.ACK.{EPF}.eff_{endpoint}.>", when: {commands: {any: {class: journal}}}}
    - {family: "$JS.API.CONSUMER.INFO.{EPW}.pool_{endpoint}_{pool}", each: [pools as pool]}
    - {family: "$JS.API.CONSUMER.MSG.NEXT.{EPW}.pool_{endpoint}_{pool}", each: [pools as pool]}
    - {family: "$JS.ACK.{EPW}.pool_{endpoint}_{pool}.>", each: [pools as pool]}
    - {family: "$JS.API.CONSUMER.INFO.{EPT}.fire_{instance}-{endpoint}", when: {timers: true}}
    - {family: "$JS.API.CONSUMER.MSG.NEXT.{EPT}.fire_{instance}-{endpoint}", when: {timers: true}}
    - {family: "$JS.ACK.{EPT}.fire_{instance}-{endpoint}.>", when: {timers: true}}
  cite: "§13.9 Reply publish, Events, Record write ingress, Timer schedule request, Accepted-fact consume, Work-pool consume"

- code: C713
  kind: confined
  title: a run's driver reaches its own journal, by its takeover's consumer
  severity: error
  profiles: [run-driver]
  within:
    - "{P}.wfj.{runId}"
    - "$JS.API.CONSUMER.CREATE.{WFJ}.wfj_{runId}_{takeoverId}.{P}.wfj.{runId}"
    - "$JS.API.CONSUMER.INFO.{WFJ}.wfj_{runId}_{takeoverId}"
    - "$JS.API.CONSUMER.MSG.NEXT.{WFJ}.wfj_{runId}_{takeoverId}"
    - "$JS.API.CONSUMER.DELETE.{WFJ}.wfj_{runId}_{takeoverId}"
    - "$JS.ACK.{WFJ}.wfj_{runId}_{takeoverId}.>"
  cite: "§14.6; §14.4"

- code: C714
  kind: confined
  title: run records are those of one endpoint
  severity: error
  profiles: [run-records]
  within:
    - "$KV.cotal_records_{space}.run.{endpoint}.*.spec"
    - "$KV.cotal_records_{space}.run.{endpoint}.*.status"
    - "$KV.cotal_records_{space}.answer.{endpoint}.*.*"
    - "$KV.cotal_records_{space}.notice.{endpoint}.*.*.*.spec"
    - "$KV.cotal_records_{space}.notice.{endpoint}.*.*.*.status"
    - "$KV.cotal_records_{space}.migration.{endpoint}.*.*.spec"
    - "$KV.cotal_records_{space}.migration.{endpoint}.*.*.status"
    - "$JS.API.STREAM.MSG.GET.{records}"
  cite: "§14.6; §14.5; §13.7 run, answer, notice, migration"

- code: C715
  kind: confined
  title: a run purger purges journals
  severity: error
  profiles: [run-purger]
  within: ["$JS.API.STREAM.PURGE.{WFJ}"]
  cite: "§14.4 Retirement"

# ---- deciding and recording for an endpoint ----
- code: C720
  kind: confined
  title: a canonicalizer decides for its endpoint
  severity: error
  profiles: [canonicalizer]
  within:
    - "{P}.epf.{endpoint}.dec.>"
    - "{P}.epf.{endpoint}.quar.>"
    - "{P}.epf.{endpoint}.goal.*.*.*.*.bind"
    - "{P}.epw.{endpoint}.>"
    - "$JS.API.STREAM.MSG.GET.{EPF}"
    - "$JS.API.STREAM.MSG.GET.{EPW}"
    - {family: "$JS.API.CONSUMER.INFO.{EPW}.pool_{endpoint}_{pool}", each: [pools as pool]}
    - "$JS.API.CONSUMER.CREATE.{EPJ}.canon_{endpoint}.{P}.epj.{endpoint}.>"
    - "$JS.API.CONSUMER.INFO.{EPJ}.canon_{endpoint}"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPJ}.canon_{endpoint}"
    - "$JS.ACK.{EPJ}.canon_{endpoint}.>"
  cite: "§13.9 Canonicalizer consume, Canonical decisions, CAS-winner, Work-pool enqueue, reconciliation probe; §13.6"

- code: C721
  kind: confined
  title: an activator watches one pool
  severity: error
  profiles: [activator]
  within: ["$JS.API.CONSUMER.INFO.{EPW}.pool_{endpoint}_{pool}"]
  cite: "§13.9 Virtual-endpoint activation watch"

- code: C722                             # enumerated: never dec, quar or bind
  kind: confined
  title: a commit path commits for its endpoint
  severity: error
  profiles: [commit]
  within:
    - "{P}.epf.{endpoint}.goal.*.*.*.*.result"
    - "{P}.epf.{endpoint}.eff.>"
    - "{P}.epf.{endpoint}.receipt.>"
    - "{P}.epf.{endpoint}.wrk.>"
    - "{P}.epf.{endpoint}.cp.>"
    - "$KV.cotal_records_{space}.goal.{endpoint}.>"
    - "$KV.cotal_records_{space}.cp.{endpoint}.>"
    - "$KV.cotal_records_{space}.lease.{endpoint}.>"
    - "$KV.cotal_records_{space}.goaleff.{endpoint}.>"
    - "$KV.cotal_records_{space}.epname.{endpoint}.>"
    - "$KV.cotal_records_{space}.epmig.{endpoint}"
    - "$JS.API.STREAM.MSG.GET.{EPF}"
    - "$JS.API.STREAM.MSG.GET.{records}"
  cite: "§13.9 Result facts, Claim / action / checkpoint commits, Lease issue"

- code: C723
  kind: confined
  title: a goal writer commits and binds for its endpoint
  severity: error
  profiles: [goal-writer]
  within:
    - "{P}.epf.{endpoint}.goal.*.*.*.*.result"
    - "{P}.epf.{endpoint}.goal.*.*.*.*.bind"
    - "{P}.epf.{endpoint}.eff.>"
    - "{P}.epf.{endpoint}.receipt.>"
    - "{P}.epf.{endpoint}.wrk.>"
    - "{P}.epf.{endpoint}.cp.>"
    - "$KV.cotal_records_{space}.goal.{endpoint}.>"
    - "$KV.cotal_records_{space}.goalidx.{endpoint}.>"
    - "$KV.cotal_records_{space}.cp.{endpoint}.>"
    - "$KV.cotal_records_{space}.lease.{endpoint}.>"
    - "$KV.cotal_records_{space}.goaleff.{endpoint}.>"
    - "$KV.cotal_records_{space}.epname.{endpoint}.>"
    - "$KV.cotal_records_{space}.epmig.{endpoint}"
    - "$JS.API.STREAM.MSG.GET.{EPF}"
    - "$JS.API.STREAM.MSG.GET.{records}"
  cite: "§13.7 goalidx; §13.4 goal-bind; §13.9 Result facts, Claim / action / checkpoint commits"

- code: C724                             # an obligation's target is known only when the request arrives
  kind: confined
  title: a mediator writes its endpoint's obligations and rejections
  severity: error
  profiles: [admission-mediator]
  within:
    - "$KV.cotal_records_{space}.oblig.*.{endpoint}.*.*.*.*"
    - "{P}.epf.{endpoint}.dec.>"
    - "$JS.API.STREAM.MSG.GET.{records}"
    - "$JS.API.STREAM.MSG.GET.{EPF}"
    - "$JS.API.STREAM.INFO.{records}"
  cite: "§13.9 Acceptance obligation; §13.8"

- code: C725
  kind: confined
  title: a registration writes its endpoint's head, policies and service
  severity: error
  profiles: [registration]
  within:
    - "$KV.cotal_records_{space}.govern.{endpoint}"
    - "$KV.cotal_records_{space}.policy.{endpoint}.*"
    - "$KV.cotal_records_{space}.svc.{endpoint}.{instance}.spec"
    - "$JS.API.STREAM.MSG.GET.{records}"
  cite: "§13.9 Governance head, Writer table svc; §13.7"

# ---- one per space ----
- code: C730
  kind: confined
  title: a contract publisher publishes artifacts and reads them
  severity: error
  profiles: [contract-publisher]
  within: ["{P}.epc.*", "$JS.API.DIRECT.GET.{EPC}.{P}.epc.>"]
  cite: "§13.9 Contract-artifact publication, Contract-artifact read"

- code: C731                             # the keys of its own kind; C732 checks their form
  kind: confined
  title: a record writer drains and writes one kind
  severity: error
  profiles: [record-writer]
  within:
    - "$KV.cotal_records_{space}.{kind}.>"
    - "$JS.API.STREAM.MSG.GET.{records}"
    - "$JS.API.CONSUMER.CREATE.{EPR}.recw_{space}-{kind}.{P}.epr.*.*.*.{kind}.>"
    - "$JS.API.CONSUMER.INFO.{EPR}.recw_{space}-{kind}"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPR}.recw_{space}-{kind}"
    - "$JS.ACK.{EPR}.recw_{space}-{kind}.>"
  cite: "§13.9 Record writer consume, Writer table"

- code: C732                             # exact arity: a longer key belongs to another kind
  kind: confined
  title: a record writer writes the two halves of its kind's keys
  severity: error
  profiles: [record-writer]
  families:
    - "$KV.cotal_records_{space}.svc.>"
    - "$KV.cotal_records_{space}.goal.>"
    - "$KV.cotal_records_{space}.cp.>"
  within:
    - "$KV.cotal_records_{space}.svc.*.*.spec"
    - "$KV.cotal_records_{space}.svc.*.*.status"
    - "$KV.cotal_records_{space}.goal.*.*.*.*.*.spec"
    - "$KV.cotal_records_{space}.goal.*.*.*.*.*.status"
    - "$KV.cotal_records_{space}.cp.*.*.spec"
    - "$KV.cotal_records_{space}.cp.*.*.status"
  cite: "§13.7 svc, goal, cp; §13.9 Writer table"

- code: C733
  kind: confined
  title: the timer writer drains requests and arms
  severity: error
  profiles: [timer-writer]
  within:
    - "{P}.ept.*.*.*.*.armed"
    - "$JS.API.STREAM.MSG.GET.{records}"
    - "$JS.API.STREAM.MSG.GET.{EPT}"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}.timerw_{space}.{P}.ept.*.*.*.*.schedule"
    - "$JS.API.CONSUMER.INFO.{EPT_REQ}.timerw_{space}"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPT_REQ}.timerw_{space}"
    - "$JS.ACK.{EPT_REQ}.timerw_{space}.>"
  cite: "§13.9 Timer request consume; §13.12"

- code: C734
  kind: confined
  title: a space operator writes signers
  severity: error
  profiles: [space-operator]
  within: ["$KV.cotal_records_{space}.signer.*.spec", "$KV.cotal_records_{space}.signer.*.status"]
  cite: "§13.9 Writer table signer"

- code: C735
  kind: confined
  title: a handle writer writes handles
  severity: error
  profiles: [handle-writer]
  within: ["$KV.cotal_records_{space}.handle.*.*.spec", "$KV.cotal_records_{space}.handle.*.*.status"]
  cite: "§13.9 Writer table handle"

- code: C736
  kind: confined
  title: a mapping reader reads records
  severity: error
  profiles: [mapping-reader]
  within: ["$JS.API.STREAM.MSG.GET.{records}", "$JS.API.STREAM.INFO.{records}"]
  cite: "§13.9 Mediated reads; §13.7 lifecycle head; §13.12 records"

- code: C737                             # one operation on one alias
  kind: confined
  title: a lifecycle minter writes the head of its target
  severity: error
  profiles: [lifecycle-minter]
  within:
    - "$KV.cotal_records_{space}.lifecycle.{owner}.{actor}"
    - "$KV.cotal_records_{space}.uid.{uid}"
    - {family: "$KV.cotal_records_{space}.frontier.{uid}", when: {retirement: true}}
    - "$JS.API.STREAM.MSG.GET.{records}"
    - "$JS.API.STREAM.INFO.{records}"
  cite: "§13.9 Lifecycle mapping; §13.1; §13.7 uid, frontier"

# ---- the auth path and the sealed scanners ----
- code: C740                             # never the plane claim
  kind: confined
  title: the auth path writes its ledger and asks for evictions
  severity: error
  profiles: [auth]
  within:
    - "$KV.cotal_auth_{space}.session.*"
    - "$KV.cotal_auth_{space}.cred.*.*"
    - "$KV.cotal_auth_{space}.gate.*"
    - "$KV.cotal_auth_{space}.epgate.*.*"
    - "$KV.cotal_auth_{space}.epcred.*.*.*"
    - "$KV.cotal_auth_{space}.stage.>"
    - "$KV.cotal_auth_{space}.srcgate.*.*"
    - "$KV.cotal_auth_{space}.bysrc.*.*.*.*"
    - "$JS.API.STREAM.MSG.GET.{auth}"
    - "$JS.API.STREAM.INFO.{auth}"
    - "{P}.ep.one.delivery.evict-principal.{owner}.{actor}.{uid}.*"
    - "{P}.ep.one.delivery.principal-liveness.{owner}.{actor}.{uid}.*"
    - "{P}.ep.one.delivery.plane-liveness.{owner}.{actor}.{uid}.*"
  cite: "§13.9 Session ledger, Credential ledger; §13.1; App. B delivery"

- code: C741
  kind: confined
  title: the barrier writes the plane claim
  severity: error
  profiles: [auth-barrier]
  within: ["$KV.cotal_auth_{space}.plane"]
  cite: "§13.13; §13.9 Credential ledger"

- code: C742
  kind: confined
  title: the auth scanner scans by one consumer
  severity: error
  profiles: [auth-scanner]
  within:
    - "$JS.API.INFO"
    - "$JS.API.STREAM.INFO.{auth}"
    - "$JS.API.CONSUMER.CREATE.{auth}.cotal-ledger-scan.$KV.cotal_auth_{space}.>"
    - "$JS.API.CONSUMER.INFO.{auth}.cotal-ledger-scan"
    - "$JS.API.CONSUMER.MSG.NEXT.{auth}.cotal-ledger-scan"
    - "$JS.API.CONSUMER.DELETE.{auth}.cotal-ledger-scan"
  cite: "§13.9 Auth-ledger enumeration: and nothing else"

- code: C743
  kind: confined
  title: the records scanner scans obligations by one consumer
  severity: error
  profiles: [records-scanner]
  within:
    - "$JS.API.INFO"
    - "$JS.API.STREAM.INFO.{records}"
    - "$JS.API.CONSUMER.CREATE.{records}.cotal-records-scan.$KV.cotal_records_{space}.oblig.>"
    - "$JS.API.CONSUMER.INFO.{records}.cotal-records-scan"
    - "$JS.API.CONSUMER.MSG.NEXT.{records}.cotal-records-scan"
    - "$JS.API.CONSUMER.DELETE.{records}.cotal-records-scan"
  cite: "§13.9 Obligation enumeration: and nothing else"

- code: C744                             # it cannot publish a request
  kind: confined
  title: the auth listener answers, and reads one gate
  severity: error
  profiles: [auth-listener]
  within:
    - "{P}.ep.reply.auth.{instance}.{epoch}.*.*.*.*"
    - "$JS.API.INFO"
    - "$JS.API.STREAM.MSG.GET.{auth}"
  cite: "§13.9 Auth endpoint rail"

- code: C747
  kind: confined
  title: the auth reader reads the ledger and the records
  severity: error
  profiles: [auth-reader]
  within:
    - {family: "$JS.API.STREAM.{verb}.{auth}", each: ["[INFO, MSG.GET] as verb"]}
    - {family: "$JS.API.STREAM.{verb}.{records}", each: ["[INFO, MSG.GET] as verb"]}
  cite: "§10 Auth callout; §13.1 (fixed here)"

- code: C746                             # the server's request names the server's own reply inbox
  kind: confined
  title: a callout answers the server
  severity: error
  profiles: [callout]
  within: ["$SYS._INBOX.*.*"]
  cite: "§10 Auth callout"

# ---- the broker's system account (§8, §13.12) ----
- code: C780
  kind: confined
  title: the observer asks for one account's connections, and which servers there are
  severity: error
  profiles: [membership-observer]
  within:
    - "$SYS.REQ.ACCOUNT.{account}.CONNZ"
    - {family: "$SYS.REQ.ACCOUNT.*.CONNZ", when: {account: absent}}
    - "$SYS.REQ.SERVER.PING.JSZ"
    - "$SYS.REQ.SERVER.PING.STATSZ"
  cite: "§8 Derived channel-membership feed; App. B Scoped host profiles"

- code: C781
  kind: confined
  title: the connection evictor kicks
  severity: error
  profiles: [connection-evictor]
  within: ["$SYS.REQ.SERVER.*.KICK"]
  cite: "App. B evictPrincipal; §13.1"

- code: C782
  kind: confined
  title: a doctor asks what it may
  severity: error
  profiles: [doctor]
  within:
    - "$SYS.REQ.SERVER.PING.VARZ"
    - "$SYS.REQ.SERVER.PING.JSZ"
    - "$SYS.REQ.SERVER.PING.ROUTEZ"
    - "$SYS.REQ.SERVER.PING.GATEWAYZ"
    - "$SYS.REQ.SERVER.PING.LEAFZ"
    - "$SYS.REQ.SERVER.PING.ACCOUNTZ"
    - "$SYS.REQ.SERVER.PING.CONNZ"
    - "$SYS.REQ.SERVER.PING.STATSZ"
    - "$SYS.REQ.SERVER.PING.HEALTHZ"
    - "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"
    - "$SYS.REQ.USER.INFO"
  cite: "§13.12 operator assertion (fixed here)"

- code: C783
  kind: confined
  title: a claims pusher updates account claims
  severity: error
  profiles: [claims-pusher]
  within: ["$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"]
  cite: "§9 Account = space (fixed here)"

# ---- one retirement operation ----
- code: C750                             # it publishes only its reads and acknowledgements
  kind: confined
  title: a cleaner drains pools and reads facts
  severity: error
  profiles: [retirement-cleaner]
  within:
    - {family: "$JS.API.CONSUMER.INFO.{EPW}.pool_{endpoint}_{pool}", each: [pools as pool]}
    - {family: "$JS.API.CONSUMER.MSG.NEXT.{EPW}.pool_{endpoint}_{pool}", each: [pools as pool]}
    - {family: "$JS.ACK.{EPW}.pool_{endpoint}_{pool}.>", each: [pools as pool]}
    - "$JS.API.STREAM.MSG.GET.{EPF}"
  cite: "§13.9 Terminal pool cleanup"

- code: C751
  kind: confined
  title: an executor settles leases of its endpoint
  severity: error
  profiles: [retirement-executor]
  within:
    - {family: "$KV.cotal_records_{space}.lease.{endpoint}.{pool}.>", each: [pools as pool]}
    - {family: "{P}.epf.{endpoint}.wrk.{pool}.>", each: [pools as pool]}
    - "$JS.API.STREAM.MSG.GET.{EPF}"
    - "$JS.API.STREAM.MSG.GET.{records}"
    - "$JS.API.STREAM.INFO.{records}"
    - "$JS.API.INFO"
  cite: "§13.9 Retirement settlement"

- code: C752                             # per discovered pool, never a pool wildcard
  kind: pinned-token
  title: a settlement names its pools
  severity: error
  profiles: [retirement-executor]
  family: "$KV.cotal_records_{space}.lease.>"
  token: 4
  cite: "§13.9 Retirement settlement: the discovered pools"

- code: C753                             # the closed class of the records that a self-class commit may name
  kind: confined
  title: an applier writes one commit key
  severity: error
  profiles: [drain-applier]
  within:
    - "$KV.cotal_records_{space}.svc.*.*.status"
    - "$KV.cotal_records_{space}.goal.*.*.*.*.*.status"
    - "$KV.cotal_records_{space}.cp.*.*.status"
    - "$KV.cotal_records_{space}.lease.*.*.*.*.*.*.spec"
    - "$KV.cotal_records_{space}.lease.*.*.*.*.*.*.status"
  cite: "§13.9 Drain commit applier; §13.8"

- code: C1360
  kind: confined
  title: an applier writes only the key that it was minted for
  severity: error
  profiles: [drain-applier]
  within:                                # without a condition, a variant stands for any of its values
    - {family: "$KV.cotal_records_{space}.{commit...}", when: {commit: present}}
  cite: "§13.9 Drain commit applier; §13.8"

- code: C754
  kind: confined
  title: a reconciler enqueues one item
  severity: error
  profiles: [drain-reconciler]
  within: ["{P}.epw.{endpoint}.{pool}.{cOwner}.{cActor}.{cUid}.{id}"]
  cite: "§13.9 Drain route reconciler; §13.8"

- code: C755
  kind: confined
  title: a canceller writes one completion
  severity: error
  profiles: [drain-canceller]
  within: ["{P}.epf.{endpoint}.eff.*.*.*.*", "{P}.epf.{endpoint}.goal.*.*.*.*.result"]
  cite: "§13.9 Drain effects canceller; §13.8"

- code: C756
  kind: pinned-token
  title: a drain repair's one subject has no wildcard
  severity: error
  profiles: [drain-applier, drain-canceller]
  families:
    - "$KV.cotal_records_{space}.goal.>"
    - "{P}.epf.*.eff.>"
    - "{P}.epf.*.goal.>"
  tokens: [3, 4, 5, 6, 7, 8]
  cite: "§13.9 Drain commit applier, Drain effects canceller: exactly ONE"

- code: C757
  kind: pinned-token
  title: a drain repair's one subject has no wildcard
  severity: error
  profiles: [drain-applier]
  families: ["$KV.cotal_records_{space}.svc.>", "$KV.cotal_records_{space}.cp.>"]
  tokens: [3, 4]
  cite: "§13.9 Drain commit applier: NO wildcards"

- code: C758
  kind: pinned-token
  title: a drain repair's one subject has no wildcard
  severity: error
  profiles: [drain-applier]
  family: "$KV.cotal_records_{space}.lease.>"
  tokens: [3, 4, 5, 6, 7, 8]
  cite: "§13.9 Drain commit applier: NO wildcards"

- code: C759
  kind: pinned-token
  title: a settlement names its pools
  severity: error
  profiles: [retirement-executor]
  family: "{P}.epf.*.wrk.>"
  token: 5
  cite: "§13.9 Retirement settlement: the discovered pools"

# ---- listed values are literals, where a family above has * ----
- code: C760
  kind: pinned-token
  title: an instance registers commands by name
  severity: error
  direction: subscribe
  profiles: [endpoint-serve, supervisor, delivery]
  families: ["{P}.ep.one.>", "{P}.ep.all.>"]
  token: 5
  cite: "§13.9 Serve subscribe: never a cross-command >"

- code: C761
  kind: pinned-token
  title: an instance registers commands by name
  severity: error
  direction: subscribe
  profiles: [endpoint-serve, supervisor, delivery]
  family: "{P}.ep.inst.>"
  token: 6
  cite: "§13.9 Serve subscribe: never a cross-command >"

# ---- what no profile hears or lists ----
- code: C773                             # only the profiles in the specification's table read the authoritative stores
  kind: never
  title: nobody hears facts, submissions, records, pools, artifacts or journals live
  severity: error
  direction: subscribe
  families: ["{P}.epf.>", "{P}.epj.>", "{P}.epr.>", "{P}.epw.>", "{P}.epc.>", "{P}.wfj.>"]
  cite: "§13.9 Mediated reads"

- code: C797                             # no host profile except the one that creates the store
  kind: never
  title: nobody lists the auth store's consumers
  severity: error
  families: ["$JS.API.CONSUMER.LIST.{auth}", "$JS.API.CONSUMER.NAMES.{auth}"]
  cite: "§13.12 auth"

# ---- manager and delivery as endpoints: the permissions that every instance has (App. B; §13.9 Serve grants) ----
- code: C764
  kind: confined
  title: whoever serves hears its own endpoint, instance and epoch
  severity: error
  direction: subscribe
  profiles: [endpoint-serve, supervisor, delivery]
  families: ["{P}.ep.one.>", "{P}.ep.all.>", "{P}.ep.inst.>", "{P}.ept.>"]
  within:
    - {family: "{P}.ep.one.{endpoint}.*.>", queue: "{endpoint}"}
    - "{P}.ep.all.{endpoint}.*.>"
    - "{P}.ep.inst.{endpoint}.{instance}.*.>"
    - "{P}.ept.{endpoint}.{instance}.{epoch}.*.fire"
  cite: "§13.9 Serve subscribe, Timer fire consume"

- code: C765                             # C221 and C222 pin the planes; this covers the subjects without an epoch
  kind: confined
  title: whoever serves indexes and consumes for its own endpoint
  severity: error
  profiles: [endpoint-serve, supervisor, delivery]
  families:
    - "$KV.cotal_records_{space}.>"
    - "$JS.API.CONSUMER.*.{EPF}.>"
    - "$JS.API.CONSUMER.*.*.{EPF}.>"
    - "$JS.ACK.{EPF}.>"
    - "$JS.API.CONSUMER.*.{EPT}.>"
    - "$JS.API.CONSUMER.*.*.{EPT}.>"
    - "$JS.ACK.{EPT}.>"
  within:
    - "$KV.cotal_records_{space}.contracts.{endpoint}"
    - "$JS.API.CONSUMER.INFO.{EPF}.eff_{endpoint}"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPF}.eff_{endpoint}"
    - "$JS.ACK.{EPF}.eff_{endpoint}.>"
    - "$JS.API.CONSUMER.INFO.{EPT}.fire_{instance}-{endpoint}"
    - "$JS.API.CONSUMER.MSG.NEXT.{EPT}.fire_{instance}-{endpoint}"
    - "$JS.ACK.{EPT}.fire_{instance}-{endpoint}.>"
  cite: "§13.9 Accepted-fact consume, Timer fire consume, Writer table contracts"

- code: C766
  kind: confined
  title: an artifact is read by a subject of the contract store
  severity: error
  family: "$JS.API.DIRECT.GET.{EPC}.>"
  profiles: [contract-publisher, read-mediator]
  within: ["$JS.API.DIRECT.GET.{EPC}.{P}.epc.>"]
  cite: "§13.9 Contract-artifact read"
