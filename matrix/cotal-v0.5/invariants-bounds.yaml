# Outer bounds for every credential, even one without a profile: nothing in another space, no verb outside the closed list, no subject
# outside its grammar.

# ---- the whole reach (§3, §9 Account = space, §13.9 closed verb list) ----
- code: C600                            # the owners of each store say who has its keys and its verbs
  kind: confined
  title: nothing is published outside the space, and no verb outside the closed list
  severity: error
  direction: publish
  within:
    - "{P}.>"
    - "$JS.API.STREAM.CREATE.DOCTOR_{space}"
    - "$JS.API.STREAM.DELETE.DOCTOR_{space}"
    - "$JS.API.INFO"
    - "$SYS.>"
  was: [C788, C849, C851, C857]
  cite: "§3; §9 Account = space; §13.9 closed verb list; App. B"

- code: C601
  kind: confined
  title: nothing is heard outside the space, but in the own inbox
  severity: error
  direction: subscribe
  within:
    - "{P}.>"
    - "_INBOX_{connId}.>"
    - "$SYS.>"
  cite: "§3; §9 item 1; §10 inboxPrefix"

- code: C602
  kind: confined
  title: what is published has a form of the grammar, with its arity
  severity: error
  family: "{P}.>"
  direction: publish
  within:
    - "{P}.chat.*.*.>"
    - "{P}.inst.*.*.*.*"
    - "{P}.svc.*.*.*"
    - "{P}.dinbox.*.*.*"
    - "{P}.dlv.*.*.*"
    - "{P}.ep.reply.*.*.*.*.*.*.*"
    - "{P}.ep.one.*.*.*.*.*.*"
    - "{P}.ep.one.*.*.self.*.*.*.*"
    - "{P}.ep.one.*.*.owner.*.*.*.*.*"
    - "{P}.ep.one.*.*.any.*.*.*.*.*"
    - "{P}.ep.one.*.*.child.*.*.*.*.*"
    - "{P}.ep.one.*.*.ledger.*.*.*.*.*"
    - "{P}.ep.one.*.*.handle.*.*.*.*.*.*.*"
    - "{P}.ep.all.*.*.*.*.*.*"
    - "{P}.ep.all.*.*.self.*.*.*.*"
    - "{P}.ep.all.*.*.owner.*.*.*.*.*"
    - "{P}.ep.all.*.*.any.*.*.*.*.*"
    - "{P}.ep.all.*.*.child.*.*.*.*.*"
    - "{P}.ep.all.*.*.ledger.*.*.*.*.*"
    - "{P}.ep.all.*.*.handle.*.*.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.self.*.*.*.*"
    - "{P}.ep.inst.*.*.*.owner.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.any.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.child.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.ledger.*.*.*.*.*"
    - "{P}.ep.inst.*.*.*.handle.*.*.*.*.*.*.*"
    - "{P}.epj.*.*.*.*.*"
    - "{P}.epj.*.*.self.*.*.*"
    - "{P}.epj.*.*.owner.*.*.*.*"
    - "{P}.epj.*.*.any.*.*.*.*"
    - "{P}.epj.*.*.child.*.*.*.*"
    - "{P}.epj.*.*.ledger.*.*.*.*"
    - "{P}.epj.*.*.handle.*.*.*.*.*.*"
    - "{P}.epf.*.dec.>"
    - "{P}.epf.*.quar.>"
    - "{P}.epf.*.goal.*.*.*.*.bind"
    - "{P}.epf.*.goal.*.*.*.*.result"
    - "{P}.epf.*.eff.>"
    - "{P}.epf.*.receipt.>"
    - "{P}.epf.*.wrk.>"
    - "{P}.epf.*.cp.>"
    - "{P}.epw.*.>"
    - "{P}.epc.*"
    - "{P}.epe.*.*.*.>"
    - "{P}.epr.*.*.*.*.>"               # the kind, including a third party's
    - "{P}.ept.*.*.*.*.schedule"
    - "{P}.ept.*.*.*.*.armed"
    - "{P}.eps.*.*.*.in"
    - "{P}.eps.*.*.*.out"
    - "{P}.wfj.*"
    - "{P}.doctor.armed"
  cite: "§3 Subject layout; §13.2; §14.4"

- code: C603
  kind: confined
  title: what is heard has a form of the grammar, with its arity
  severity: error
  family: "{P}.>"
  direction: subscribe
  within:
    - "{P}.chat.*.*.>"
    - "{P}.chat.>"
    - "{P}.inst.>"
    - "{P}.svc.>"
    - "{P}.ep.reply.*.*.*.*.*.*.*"
    - "{P}.ep.one.*.*.>"
    - "{P}.ep.one.auth.>"
    - "{P}.ep.all.*.*.>"
    - "{P}.ep.inst.*.*.*.>"
    - "{P}.epe.*.*.*.ev.>"
    - "{P}.epe.*.*.*.goal.*.*.*.>"
    - "{P}.ept.*.*.*.*.fire"
    - "{P}.eps.*.*.*.in"
    - "{P}.eps.*.*.*.out"
  cite: "§3 Subject layout; §13.2; App. B"

# ---- the system's subjects (§10, App. B, §13.12) ----
- code: C606
  kind: confined
  title: the observer lists connections
  severity: error
  family: "$SYS.>"
  direction: publish
  profiles: [membership-observer]
  within:
    - "$SYS.REQ.ACCOUNT.*.CONNZ"
    - "$SYS.REQ.SERVER.PING.JSZ"
    - "$SYS.REQ.SERVER.PING.STATSZ"
  cite: "§8 Derived channel-membership feed"

- code: C607
  kind: confined
  title: the observer hears who comes and goes
  severity: error
  family: "$SYS.>"
  direction: subscribe
  profiles: [membership-observer]
  within:
    - "$SYS.ACCOUNT.*.CONNECT"
    - "$SYS.ACCOUNT.*.DISCONNECT"
  cite: "§8 Derived channel-membership feed"

- code: C608
  kind: confined
  title: the connection evictor kicks
  severity: error
  family: "$SYS.>"
  direction: publish
  profiles: [connection-evictor]
  within:
    - "$SYS.REQ.SERVER.*.KICK"
  cite: "App. B evictPrincipal; §13.1"

- code: C609
  kind: confined
  title: the doctor reads
  severity: error
  family: "$SYS.>"
  direction: publish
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
  cite: "§13.12 operator assertion"

- code: C610
  kind: confined
  title: the pusher pushes claims
  severity: error
  family: "$SYS.>"
  direction: publish
  profiles: [claims-pusher]
  within:
    - "$SYS.REQ.CLAIMS.UPDATE"
    - "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"
  cite: "§9 Account = space (fixed here)"

- code: C611
  kind: confined
  title: a callout answers
  severity: error
  family: "$SYS.>"
  direction: publish
  profiles: [callout]
  within:
    - "$SYS._INBOX.*.*"
  cite: "§10 Auth callout"

- code: C612
  kind: confined
  title: a callout hears who connects
  severity: error
  family: "$SYS.>"
  direction: subscribe
  profiles: [callout]
  within:
    - "$SYS.REQ.USER.AUTH"
  cite: "§10 Auth callout"

# ---- tokens that no grant leaves open (§13.2, §13.9) ----
- code: C613
  kind: pinned-token
  title: an answer names endpoint, instance and epoch
  severity: error
  families:
    - "{P}.ep.reply.>"
  tokens: [4, 5, 6]
  cite: "§13.1 process epoch; §13.2 Replies; §13.9 Reply publish"

- code: C614
  kind: pinned-token
  title: events, record writes and timer requests name endpoint, instance and epoch
  severity: error
  families:
    - "{P}.epe.>"
    - "{P}.epr.>"
    - "{P}.ept.*.*.*.*.schedule"
  tokens: [3, 4, 5]
  cite: "§13.9 Events, Record write ingress, Timer schedule request"

- code: C615
  kind: pinned-token
  title: a record write names its kind
  severity: error
  family: "{P}.epr.>"
  token: 6
  cite: "§13.9 Record write ingress"

- code: C616
  kind: pinned-token
  title: whoever writes facts names their endpoint and form
  severity: error
  families:
    - "{P}.epf.>"
  tokens: [3, 4]
  cite: "§13.9 Canonical decisions, Result facts"

- code: C618
  kind: pinned-token
  title: a session is one session
  severity: error
  family: "{P}.eps.>"
  tokens: [3, 4, 5, 6]
  direction: both
  cite: "§13.6 Session"

- code: C619
  kind: pinned-token
  title: a writer of records or ledger rows names the kind
  severity: error
  families:
    - "$KV.cotal_records_{space}.>"
    - "$KV.cotal_auth_{space}.>"
  token: 2
  cite: "§13.7; §13.9 Writer table"

- code: C620
  kind: pinned-token
  title: who serves names endpoint and command
  severity: error
  families:
    - "{P}.ep.one.>"
    - "{P}.ep.all.>"
  tokens: [4, 5]
  by: [auth-listener]
  direction: subscribe
  cite: "§13.9 Serve grants"

- code: C621
  kind: pinned-token
  title: who serves an instance names it
  severity: error
  family: "{P}.ep.inst.>"
  tokens: [4, 5, 6]
  direction: subscribe
  cite: "§13.9 Serve grants"

- code: C622
  kind: pinned-token
  title: who follows events names the endpoint and the subtree
  severity: error
  family: "{P}.epe.>"
  tokens: [3, 6]
  direction: subscribe
  cite: "§13.9 Live event progress"

- code: C623
  kind: pinned-token
  title: a fire is heard by whom it was armed for
  severity: error
  family: "{P}.ept.>"
  tokens: [3, 4, 5, 7]
  direction: subscribe
  cite: "§13.9 Timer fire consume"

# ---- verbs that name no store (§13.9, App. B) ----
- code: C647
  kind: verb-holders
  title: who asks for the account's limits
  severity: error
  verb: account.info
  by: [agent, observer, admin, auth-scanner, records-scanner, retirement-executor, auth-listener, provisioner, storage-keeper]
  cite: "App. B Agent, Observer; §13.9 scans, settlement, auth rail"

- code: C648                            # flow control belongs to push consumers, which this contract does not declare
  kind: pinned-token
  title: who answers the flow control of any stream
  severity: error
  family: "$JS.FC.>"
  token: 2
  by: [agent, observer, admin]
  cite: "App. B Agent, Observer"
