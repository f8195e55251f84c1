# Outer bounds for every credential, even one without a profile: nothing in another space, no verb outside the closed list, no subject
# outside its grammar. Also the holders of the verbs that the other files do not cover.

# ---- the whole reach (§3, §9 Account = space, §13.9 closed verb list) ----
- code: C600                            # Appendix B allows any consumer name on the stores that may be watched or viewed
  kind: confined
  title: nothing is published outside the space, and no verb outside the closed list
  severity: error
  direction: publish
  within:
    - "{P}.>"
    - "$KV.cotal_presence_{space}.>"
    - "$KV.cotal_channels_{space}.>"
    - "$KV.cotal_membership_{space}.>"
    - "$KV.cotal_members_{space}.>"
    - "$KV.cotal_acl_{space}.>"
    - "$KV.cotal_delivery_{space}.>"
    - "$KV.cotal_manager_{space}.>"
    - "$KV.cotal_records_{space}.>"
    - "$KV.cotal_auth_{space}.>"
    - {verbs: [stream.create, stream.info], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, presence, channels, membership, members, acl, deliveryLease, managerLease, records, auth]}
    - {verbs: [consumer.list], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, presence, channels, membership, members, acl, deliveryLease, managerLease, records]}
    - {verbs: [stream.update], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, presence, channels, membership, members, acl, deliveryLease, managerLease, records, auth]}
    - {verbs: [stream.delete], on: [CHAT, DM, TASK, INBOX, DLV, presence, channels, membership, members, acl, deliveryLease, managerLease]}
    - {verbs: [stream.purge], on: [CHAT, DM, WFJ]}
    - {verbs: [stream.msg-get], on: [EPF, EPW, EPT, presence, channels, members, acl, deliveryLease, managerLease, records, auth]}
    - {verbs: [stream.direct-get], on: [EPC]}
    - {verbs: [consumer.create], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, presence, channels, membership, records, auth]}
    - {verbs: [consumer.next], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, records, auth]}
    - {verbs: [consumer.ack], on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, records]}
    - {verbs: [consumer.delete], on: [CHAT, DM, DLV, EPF, EPE, EPW, EPT, WFJ, channels, records, auth]}
    - "$JS.API.STREAM.CREATE.DOCTOR_{space}"
    - "$JS.API.STREAM.DELETE.DOCTOR_{space}"
    - "$JS.API.INFO"
    - "$JS.FC.>"
    - "$JS.API.CONSUMER.INFO.{CHAT}.>"
    - "$JS.API.CONSUMER.INFO.{DM}.>"
    - "$JS.API.CONSUMER.INFO.{TASK}.>"
    - "$JS.API.CONSUMER.INFO.{INBOX}.>"
    - "$JS.API.CONSUMER.INFO.{DLV}.>"
    - "$JS.API.CONSUMER.INFO.{EPJ}.>"
    - "$JS.API.CONSUMER.INFO.{EPT_REQ}.>"
    - "$JS.API.CONSUMER.INFO.{EPR}.>"
    - "$JS.API.CONSUMER.INFO.{EPE}.>"
    - "$JS.API.CONSUMER.INFO.{EPF}.>"
    - "$JS.API.CONSUMER.INFO.{EPW}.>"
    - "$JS.API.CONSUMER.INFO.{EPT}.>"
    - "$JS.API.CONSUMER.INFO.{WFJ}.>"
    - "$JS.API.CONSUMER.INFO.{EPC}.>"
    - "$JS.API.CONSUMER.INFO.{presence}.>"
    - "$JS.API.CONSUMER.INFO.{channels}.>"
    - "$JS.API.CONSUMER.INFO.{membership}.>"
    - "$JS.API.CONSUMER.INFO.{members}.>"
    - "$JS.API.CONSUMER.INFO.{acl}.>"
    - "$JS.API.CONSUMER.INFO.{deliveryLease}.>"
    - "$JS.API.CONSUMER.INFO.{managerLease}.>"
    - "$JS.API.CONSUMER.INFO.{records}.>"
    - "$JS.API.CONSUMER.INFO.{auth}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{CHAT}.>"
    - "$JS.API.CONSUMER.DELETE.{CHAT}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{DM}.>"
    - "$JS.API.CONSUMER.DELETE.{DM}.>"
    - "$JS.API.CONSUMER.DELETE.{channels}.>"
    - "$SYS.>"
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
- code: C604
  kind: exclusive-write
  title: who asks the servers
  severity: error
  family: "$SYS.>"
  by: [membership-observer, connection-evictor, doctor, claims-pusher, callout]
  cite: "§10 Auth callout; §13.12 operator assertion; App. B Scoped host profiles"

- code: C605
  kind: exclusive-read
  title: who hears the servers
  severity: error
  family: "$SYS.>"
  by: [membership-observer, callout]
  cite: "§10 Auth callout; §8 Derived channel-membership feed"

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

# ---- who holds which verb (§13.9, App. B) ----
- code: C624
  kind: verb-holders
  title: the inspector lists consumers
  severity: error
  verb: consumer.list
  on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, presence, channels, membership, members, acl,
       deliveryLease, managerLease, records]
  by: [inspector]
  cite: "App. B Scoped host profiles (inspector)"

- code: C625
  kind: verb-holders
  title: who sees the streams of the plane
  severity: error
  verb: stream.info
  on: [CHAT, presence, channels]
  by: [agent, observer, admin, delivery, channel-writer, provisioner, inspector, read-mediator]
  cite: "App. B Agent, Observer, Admin; §8 durable frontier"

- code: C626
  kind: verb-holders
  title: agents see the delivery lease
  severity: error
  verb: stream.info
  on: [deliveryLease]
  by: [agent, provisioner, inspector]
  cite: "App. B Agent"

- code: C627
  kind: verb-holders
  title: observers see the membership feed
  severity: error
  verb: stream.info
  on: [membership]
  by: [observer, admin, membership-rw, provisioner, inspector]
  cite: "§8 Derived channel-membership feed"

- code: C628
  kind: verb-holders
  title: the durable backstop sees its members
  severity: error
  verb: stream.info
  on: [members]
  by: [delivery, membership-rw, provisioner, inspector]
  cite: "§8 Durable backstop"

- code: C629
  kind: verb-holders
  title: the god-view sees the stream of direct messages
  severity: error
  verb: stream.info
  on: [DM]
  by: [admin, provisioner, inspector]
  cite: "App. B Admin; App. B Agent pub.allow"

- code: C630
  kind: verb-holders
  title: nobody else inspects a stream
  severity: error
  verb: stream.info
  on: [TASK, INBOX, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, acl, managerLease]
  by: [provisioner, inspector]
  cite: "§9 metadata bound; App. B Agent"

- code: C878
  kind: verb-holders
  title: who counts the waiting copies
  severity: error
  verb: stream.info
  on: [DLV]
  by: [delivery, provisioner, inspector]
  cite: "§9 metadata bound; §8 Durable backstop (fixed here)"

- code: C631
  kind: verb-holders
  title: who proves the shape of the records
  severity: error
  verb: stream.info
  on: [records]
  by: [lifecycle-minter, mapping-reader, admission-mediator, retirement-executor, records-scanner, provisioner, inspector, auth-reader]
  cite: "§13.12 Shape is proved at bind; §13.9"

- code: C632
  kind: verb-holders
  title: who reads the channel registry
  severity: error
  verb: stream.msg-get
  on: [channels]
  by: [agent, observer, admin, delivery, channel-writer, provisioner, read-mediator]
  cite: "App. B Agent, Observer; §7"

- code: C633
  kind: verb-holders
  title: who reads the delivery lease
  severity: error
  verb: stream.msg-get
  on: [deliveryLease]
  by: [agent, delivery]
  cite: "App. B Agent"

- code: C634
  kind: verb-holders
  title: the manager reads its lease
  severity: error
  verb: stream.msg-get
  on: [managerLease]
  by: [supervisor]
  cite: "App. B supervisor (fixed here)"

- code: C636
  kind: verb-holders
  title: the fan-out reads presence
  severity: error
  verb: stream.msg-get
  on: [presence]
  by: [delivery, read-mediator]
  cite: "§8 Durable backstop (fixed here)"

- code: C637
  kind: verb-holders
  title: who watches presence and the registry
  severity: error
  verb: consumer.create
  on: [presence, channels]
  by: [agent, observer, admin]
  cite: "App. B Agent, Observer"

- code: C639
  kind: verb-holders
  title: who reads retained chat
  severity: error
  verb: consumer.next
  on: [CHAT]
  by: [agent, observer, admin, delivery, read-mediator]
  cite: "§9 item 4; App. B"

- code: C640
  kind: verb-holders
  title: who reads direct messages
  severity: error
  verbs: [consumer.next, consumer.ack]
  on: [DM]
  by: [agent, admin, read-mediator]
  cite: "§9 item 3; App. B Agent, Admin"

- code: C641
  kind: verb-holders
  title: anycast work and the handoff are bound by agents
  severity: error
  verbs: [consumer.next, consumer.ack]
  on: [TASK, DLV]
  by: [agent, read-mediator]
  cite: "App. B Agent"

- code: C642
  kind: verb-holders
  title: who acknowledges chat
  severity: error
  verb: consumer.ack
  on: [CHAT]
  by: [observer, admin, delivery]
  cite: "App. B Observer; §8 Durable backstop"

- code: C643
  kind: verb-holders
  title: who deletes a consumer of chat
  severity: error
  verb: consumer.delete
  on: [CHAT]
  by: [agent, observer, admin, read-mediator]
  cite: "App. B Agent, Observer"

- code: C646
  kind: verb-holders
  title: who ends a watch of the registry
  severity: error
  verb: consumer.delete
  on: [channels]
  by: [observer, admin]
  cite: "App. B Observer"

- code: C647
  kind: verb-holders
  title: who asks for the account's limits
  severity: error
  verb: account.info
  by: [agent, observer, admin, auth-scanner, records-scanner, retirement-executor, auth-listener, provisioner]
  cite: "App. B Agent, Observer; §13.9 scans, settlement, auth rail"

- code: C648                            # flow control belongs to push consumers, which this contract does not declare
  kind: pinned-token
  title: who answers the flow control of any stream
  severity: error
  family: "$JS.FC.>"
  token: 2
  by: [agent, observer, admin]
  cite: "App. B Agent, Observer"

- code: C649
  kind: exclusive-read
  title: who serves the rails of endpoints
  severity: error
  families:
    - "{P}.ep.one.>"
    - "{P}.ep.all.>"
    - "{P}.ep.inst.>"
  by: [endpoint-serve, supervisor, delivery, auth-listener, evictor]
  cite: "§13.9 Serve grants; App. B Admin: never a rail"
