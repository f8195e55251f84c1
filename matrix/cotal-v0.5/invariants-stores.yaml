# The configuration and account of each store, and the names of its consumers.

# ---- configuration (§8, §13.12) ----
- code: C500                            # a mirror, source or republish bypasses every row; a batch or counter is not a single create-only write
  kind: setting
  title: every store is primary and takes no power beyond a plain publish
  severity: error
  on: {except: [INBOX]}
  settings:
    mirror: none
    sources: none
    republish: none
    subject_transform: none
    deny_delete: true
    allow_msg_counter: false
    allow_atomic: false
    allow_batched: false
    subject_delete_marker_ttl: 0s
  protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, allow_msg_counter, allow_atomic, allow_batched,
            subject_delete_marker_ttl]
  cite: "§13.12 Shape is proved at bind; §13.12 Retention floor"

- code: C877                            # only the reader may read it
  kind: setting
  title: the pre-auth store takes no power beyond a plain publish and a copy of the chat
  severity: error
  on: [INBOX]
  settings:
    mirror: none
    sources: [CHAT]
    republish: none
    subject_transform: none
    deny_delete: true
    allow_msg_counter: false
    allow_atomic: false
    allow_batched: false
    subject_delete_marker_ttl: 0s
  protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, allow_msg_counter, allow_atomic, allow_batched,
            subject_delete_marker_ttl]
  cite: "§8 Durable backstop (fixed here)"

- code: C501
  kind: setting
  title: no publisher rolls up or schedules, but in the timer store
  severity: error
  on: {except: [EPT]}
  settings:
    allow_rollup_hdrs: false
    allow_msg_schedules: false
  protect: [allow_rollup_hdrs, allow_msg_schedules]
  cite: "§13.12 EPT_REQ, EPT, Retention floor"

- code: C502
  kind: setting
  title: the timer store schedules, which the broker couples with roll-up and purge
  severity: error
  on: [EPT]
  settings:
    allow_msg_schedules: true
    allow_rollup_hdrs: true
    deny_purge: false
    discard: old
  cite: "§13.12 EPT, Timer scheduling"

- code: C503                            # only ledger rows may have a per-key TTL
  kind: setting
  title: no message ends before its store says so
  severity: error
  on: {except: [auth]}
  settings:
    allow_msg_ttl: false
  protect: [allow_msg_ttl]
  cite: "§13.12 Retention floor"

- code: C504
  kind: setting
  title: ledger rows may end by themselves
  severity: error
  on: [auth]
  settings:
    allow_msg_ttl: true
  cite: "§13.12 auth"

- code: C505
  kind: setting
  title: purge is denied where no profile purges
  severity: error
  on: [{account: authority, except: [EPT, WFJ]}, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, presence, channels, membership, deliveryLease]
  settings:
    deny_purge: true
  protect: [deny_purge]
  cite: "§13.12 Retention floor, EPC; App. B purger"

- code: C506
  kind: setting
  title: what is purged can be
  severity: error
  on: [CHAT, DM, WFJ]
  settings:
    deny_purge: false
  cite: "App. B purger; §14.4 Retirement"

- code: C507                            # for stores where the specification leaves it open: no row reads them directly
  kind: setting
  title: a read is the leader's, where a follower's answer or a chosen reply would do harm
  severity: error
  on: [{closed: true, except: [EPF, EPC, records]}, presence, channels, membership, deliveryLease]
  settings:
    allow_direct: false
    mirror_direct: false
  protect: [allow_direct, mirror_direct]
  cite: "§8 Backing streams; §13.12 EPW, WFJ, auth"

- code: C508
  kind: setting
  title: reads that fence nothing may be direct
  severity: error
  on: [EPF, EPC, records]
  settings:
    allow_direct: true
    mirror_direct: false
  protect: [allow_direct, mirror_direct]
  cite: "§13.12 EPF, EPC, records"

- code: C509
  kind: setting
  title: chat is kept as the binding says
  severity: error
  on: [CHAT]
  settings:
    retention: limits
    storage: file
    max_msgs_per_subject: 1000
    discard: old
    allow_direct: true
  protect: [storage]
  cite: "§8 Backing streams"

- code: C510
  kind: setting
  title: direct messages are kept in files
  severity: error
  on: [DM]
  settings:
    retention: limits
    storage: file
  protect: [storage]
  cite: "§8 Backing streams"

- code: C511
  kind: setting
  title: what decides or waits for somebody survives a restart
  severity: error
  on: {closed: true, except: [DM, managerLease]}
  settings:
    storage: file
  protect: [storage]
  cite: "§8 Backing streams; §13.12 Per-space resources"

- code: C512
  kind: setting
  title: an item stays until its one consumer acknowledges it
  severity: error
  on: [TASK, INBOX, EPW]
  settings:
    retention: workqueue
  protect: [retention]
  cite: "§8 Backing streams, Durable backstop; §13.12 EPW"

- code: C876
  kind: setting
  title: a durable copy stays until its member has acknowledged it
  severity: error
  on: [DLV]
  settings:
    retention: interest
    max_age: 0s
  protect: [retention]
  cite: "§8 Durable backstop (fixed here)"

- code: C513
  kind: setting
  title: the control surface keeps what nobody has read
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE, EPF, EPT, WFJ, EPC, records, auth]
  settings:
    retention: limits
  protect: [retention]
  cite: "§13.12 Per-space resources"

- code: C514
  kind: setting
  title: writers are answered, and go on writing
  severity: error
  on: {closed: true, except: [DM, TASK, INBOX, DLV, members, acl, managerLease]}
  settings:
    no_ack: false
    sealed: false
  protect: [no_ack, sealed]
  cite: "§13.4 create-only CAS; §13.12 Per-space resources"

- code: C515                            # the minimum is 100 ms: 0 would mean two minutes
  kind: setting
  title: a foreign message id suppresses as little as the broker admits
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC]
  settings:
    duplicate_window: 100ms
  protect: [duplicate_window]
  cite: "§13.12 EPJ; §13.4"

- code: C516
  kind: setting
  title: no bucket-wide limit evicts
  severity: error
  on: [{account: authority, except: [managerLease]}, EPJ, EPT_REQ, EPR, EPE, channels]
  settings:
    max_msgs: -1
    max_bytes: -1
  protect: [max_msgs, max_bytes]
  cite: "§13.12 records, auth, Retention floor; §7"

- code: C517
  kind: setting
  title: authority does not age
  severity: error
  on: [{account: authority, except: [managerLease]}, channels]
  settings:
    max_age: 0s
  protect: [max_age]
  cite: "§13.12 records, auth, EPC, WFJ, Retention floor; §13.8 Retention floors"

- code: C518                            # a decision outlives the submission: it has no age (C517)
  kind: setting
  title: ingress ages out, after any recovery
  severity: error
  on: [EPJ, EPT_REQ, EPR]
  min-age: 24h
  protect: [max_age]
  cite: "§13.12 EPJ, EPT_REQ, EPR (a day fixed here)"

- code: C519
  kind: setting
  title: events age as the space decides
  severity: error
  on: [EPE]
  min-age: 1h
  protect: [max_age]
  cite: "§13.12 EPE (an hour fixed here)"

- code: C520
  kind: setting
  title: a fact, item, artifact or record is the one message of its subject
  severity: error
  on: [EPF, EPW, EPC, records, auth, members, acl]
  settings:
    max_msgs_per_subject: 1
  protect: [max_msgs_per_subject]
  cite: "§13.12 Retention floor; §13.4 create-only CAS"

- code: C521
  kind: setting
  title: a subject keeps all that came
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE, EPT, WFJ]
  settings:
    max_msgs_per_subject: -1
  protect: [max_msgs_per_subject]
  cite: "§13.12 WFJ, EPJ; §14.4"

- code: C522
  kind: setting
  title: what decides is refused rather than evicted
  severity: error
  on: [EPF, EPW, EPC, WFJ, records, auth]
  settings:
    discard: new
  protect: [discard]
  cite: "§13.12 Retention floor"

- code: C523
  kind: setting
  title: the second message of a fact's subject is refused
  severity: error
  on: [EPF, EPW, EPC]
  settings:
    discard_new_per_subject: true
  protect: [discard_new_per_subject]
  cite: "§13.4 create-only CAS; §13.12 EPC"

- code: C524
  kind: setting
  title: ingress and events evict the oldest
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE]
  settings:
    discard: old
    discard_new_per_subject: false
  protect: [discard, discard_new_per_subject]
  cite: "§13.12 EPJ, EPT_REQ, EPR, EPE"

- code: C525
  kind: setting
  title: no message is refused for its size but by the broker
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE, EPF, EPW, WFJ, EPC]
  settings:
    max_msg_size: -1
  protect: [max_msg_size]
  cite: "§13.12 max_payload; §13.4 the rejection fact always fits"

- code: C526
  kind: setting
  title: the control surface takes no update and is not deleted
  severity: error
  on: [EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, records, auth]
  settings:
    update: false
    delete: false
  cite: "§13.12 Retention floor; Choice 13"

- code: C527
  kind: setting
  title: what authorizes takes no update
  severity: error
  on: [{account: authority}, deliveryLease]
  settings:
    update: false
  cite: "App. B provisioner: STREAM.UPDATE of messaging resources only; Choice 13"

- code: C1528
  kind: setting
  title: what decides or authorizes is closed to overlays
  severity: error
  on: {account: authority}
  settings:
    closed: true
  cite: "§13.9 Writer table; Choice 15"

# ---- what each stream captures (§8, §13.12) ----
- code: C530
  kind: setting
  title: CHAT captures its own subjects alone
  severity: error
  on: [CHAT]
  settings:
    subjects: ["{P}.chat.>"]
  cite: "§8 Backing streams"

- code: C531
  kind: setting
  title: DM captures its own subjects alone
  severity: error
  on: [DM]
  settings:
    subjects: ["{P}.inst.>"]
  cite: "§8 Backing streams"

- code: C532
  kind: setting
  title: TASK captures its own subjects alone
  severity: error
  on: [TASK]
  settings:
    subjects: ["{P}.svc.>"]
  cite: "§8 Backing streams"

- code: C533
  kind: setting
  title: INBOX captures its own subjects alone
  severity: error
  on: [INBOX]
  settings:
    subjects: ["{P}.dinbox.>"]
  cite: "§8 Durable backstop (fixed here)"

- code: C534
  kind: setting
  title: DLV captures its own subjects alone
  severity: error
  on: [DLV]
  settings:
    subjects: ["{P}.dlv.>"]
  cite: "§8 Durable backstop (fixed here)"

- code: C535
  kind: setting
  title: EPJ captures its own subjects alone
  severity: error
  on: [EPJ]
  settings:
    subjects: ["{P}.epj.>"]
  cite: "§13.12 EPJ"

- code: C536
  kind: setting
  title: EPT_REQ captures its own subjects alone
  severity: error
  on: [EPT_REQ]
  settings:
    subjects: ["{P}.ept.*.*.*.*.schedule"]
  cite: "§13.12 EPT_REQ"

- code: C537
  kind: setting
  title: EPR captures its own subjects alone
  severity: error
  on: [EPR]
  settings:
    subjects: ["{P}.epr.>"]
  cite: "§13.12 EPR"

- code: C538
  kind: setting
  title: EPE captures its own subjects alone
  severity: error
  on: [EPE]
  settings:
    subjects: ["{P}.epe.>"]
  cite: "§13.12 EPE"

- code: C539
  kind: setting
  title: EPF captures its own subjects alone
  severity: error
  on: [EPF]
  settings:
    subjects: ["{P}.epf.>"]
  cite: "§13.12 EPF"

- code: C540
  kind: setting
  title: EPW captures its own subjects alone
  severity: error
  on: [EPW]
  settings:
    subjects: ["{P}.epw.>"]
  cite: "§13.12 EPW"

- code: C541
  kind: setting
  title: EPT captures its own subjects alone
  severity: error
  on: [EPT]
  settings:
    subjects: ["{P}.ept.*.*.*.*.armed", "{P}.ept.*.*.*.*.fire"]
  cite: "§13.12 EPT"

- code: C542
  kind: setting
  title: WFJ captures its own subjects alone
  severity: error
  on: [WFJ]
  settings:
    subjects: ["{P}.wfj.*"]
  cite: "§13.12 WFJ"

- code: C543
  kind: setting
  title: EPC captures its own subjects alone
  severity: error
  on: [EPC]
  settings:
    subjects: ["{P}.epc.*"]
  cite: "§13.12 EPC"

- code: C544
  kind: setting
  title: a bucket captures its keys alone
  severity: error
  on: [presence, channels, membership, members, acl, deliveryLease, managerLease, records, auth]
  settings:
    subjects: none
  cite: "§8 KV buckets; §13.12 records, auth"

# ---- accounts (§9 Account = space, Choice 15) ----
- code: C550
  kind: placement
  title: all of a space stands in its account
  severity: error
  on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, EPF, EPW, EPT, WFJ, EPC, presence, channels, membership, members, acl,
       deliveryLease, managerLease, records, auth]
  account: space
  topologies: [single]
  cite: "§9 Account = space"

- code: C551
  kind: placement
  title: what decides or authorizes stands apart from the untrusted
  severity: error
  on: [EPF, EPW, EPT, EPC, WFJ, records, auth, members, acl, managerLease]
  account: authority
  topologies: [split]
  cite: "Choice 15; §9 Consumer-delivery confused deputy"

- code: C552
  kind: placement
  title: the messaging plane, ingress and events stand where callers are
  severity: error
  on: [CHAT, DM, TASK, INBOX, DLV, EPJ, EPT_REQ, EPR, EPE, presence, channels, membership, deliveryLease]
  account: space
  topologies: [split]
  cite: "Choice 15; App. B DLVKV"

- code: C553
  kind: placement
  title: callers and endpoints meet in the space's account
  severity: error
  families:
    - "{P}.ep.>"
    - "{P}.eps.>"
  account: space
  cite: "§13.2; Choice 15"

- code: C559                            # an authority store's input is read through its consumers
  kind: placement
  title: whoever listens to a space's subjects listens in its account
  severity: error
  family: "{P}.>"
  direction: subscribe
  account: space
  cite: "§13.2; §13.9 Live event progress, Timer fire consume"

- code: C554                            # in the system account, or in the callout's own account
  kind: placement
  title: nothing of a space is held elsewhere
  severity: error
  families:
    - "{P}.>"
    - "$JS.>"
    - "$KV.>"
    - "$O.>"
  account: space
  topologies: [single]
  cite: "§9 Account = space"

- code: C555
  kind: placement
  title: nothing of a space is held elsewhere
  severity: error
  families:
    - "{P}.>"
    - "$JS.>"
    - "$KV.>"
    - "$O.>"
  account: [space, authority]
  topologies: [split]
  cite: "§9 Account = space; Choice 15"

- code: C556
  kind: placement
  title: the system's subjects are the system account's, but a callout's
  severity: error
  families:
    - "$SYS.>"
  account: [system, space]
  topologies: [single]
  cite: "§10 Auth callout; §13.12 operator assertion"

- code: C557
  kind: placement
  title: the system's subjects are the system account's, but a callout's
  severity: error
  families:
    - "$SYS.>"
  account: [system, callout]
  topologies: [split]
  cite: "§10 Auth callout; §13.12 operator assertion"

- code: C558
  kind: placement
  title: the system account has profiles of its own
  severity: error
  profiles: [membership-observer, connection-evictor, doctor, claims-pusher]
  account: system
  cite: "App. B Scoped host profiles; §13.12"

- code: C560
  kind: placement
  title: every profile of a space is in its account
  severity: error
  profiles: [activator, admin, admission-mediator, agent, auth, auth-barrier, auth-listener, auth-scanner, callout,
             canonicalizer, channel-writer, commit, contract-publisher, control-caller-admin, control-caller-privileged,
             delivery, deployer, deprovisioner, drain-applier, drain-canceller, drain-reconciler, endpoint-serve, goal-writer,
             handle-writer, inspector, lifecycle-minter, mapping-reader, membership-rw, observer, operator, probe, provisioner,
             purger, read-mediator, record-writer, records-scanner, redeemed, registration, replica-scaler, retirement-cleaner,
             retirement-executor, retirement-requester, run-driver, run-purger, run-records, schedule-probe, sentinel, session-caller,
             session-serve, space-operator, supervisor, teardown, timer-writer, evictor, auth-reader, storage-keeper, storage-notifier]
  account: space
  topologies: [single]
  cite: "§9 Account = space"

- code: C561
  kind: placement
  title: no untrusted principal is where decisions are
  severity: error
  profiles: [{trust: untrusted, except: [sentinel]}, session-serve, control-caller-privileged, control-caller-admin, deployer,
             retirement-requester, channel-writer, purger, evictor, storage-keeper, storage-notifier]
  account: space
  topologies: [split]
  cite: "Choice 15; §9 Consumer-delivery confused deputy"

- code: C562
  kind: placement
  title: whoever writes authority alone is in its account alone
  severity: error
  profiles: [activator, admission-mediator, auth-barrier, auth-scanner, commit, contract-publisher, drain-applier,
             drain-canceller, drain-reconciler, goal-writer, handle-writer, lifecycle-minter, mapping-reader, records-scanner,
             registration, retirement-cleaner, retirement-executor, run-driver, run-purger, run-records, schedule-probe,
             space-operator, auth-reader]
  account: authority
  topologies: [split]
  cite: "Choice 15; §13.9 Writer table"

- code: C563
  kind: placement
  title: a callout's account holds nothing else
  severity: error
  profiles: [callout, sentinel]
  account: callout
  topologies: [split]
  cite: "§10 Auth callout"

- code: C564
  kind: placement
  title: whoever works on both sides holds a credential in each, and no more
  severity: error
  profiles: [auth, auth-listener, canonicalizer, delivery, deprovisioner, endpoint-serve, inspector, membership-rw, provisioner,
             read-mediator, record-writer, replica-scaler, supervisor, teardown, timer-writer]
  account: [space, authority]
  topologies: [split]
  cite: "Choice 15"

- code: C565
  kind: placement
  title: the listener asks the account of the store that it reads
  severity: error
  family: "$JS.API.INFO"
  profiles: [auth-listener]
  account: authority
  topologies: [split]
  cite: "§13.9 Auth endpoint rail; Choice 15"

# ---- consumers are named (§9 metadata bound, §13.9 Consumer-name grammar) ----
- code: C583
  kind: pinned-token
  title: who asks for a consumer names it
  severity: error
  families:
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
    - "$JS.API.CONSUMER.INFO.{members}.>"
    - "$JS.API.CONSUMER.INFO.{acl}.>"
    - "$JS.API.CONSUMER.INFO.{deliveryLease}.>"
    - "$JS.API.CONSUMER.INFO.{managerLease}.>"
    - "$JS.API.CONSUMER.INFO.{records}.>"
    - "$JS.API.CONSUMER.INFO.{auth}.>"
  token: 5
  by: [inspector]
  cite: "§13.9 Consumer-name grammar; App. B"

- code: C584
  kind: pinned-token
  title: who asks for a consumer of chat names it
  severity: error
  families:
    - "$JS.API.CONSUMER.INFO.{CHAT}.>"
  token: 5
  by: [observer, admin, inspector, storage-keeper]
  cite: "App. B Agent, Observer"

- code: C585
  kind: pinned-token
  title: who asks for an inbox durable names it
  severity: error
  families:
    - "$JS.API.CONSUMER.INFO.{DM}.>"
  token: 5
  by: [admin, inspector, storage-keeper]
  cite: "App. B Agent, Admin"

- code: C586
  kind: pinned-token
  title: who binds a consumer of the messaging plane names it
  severity: error
  families:
    - "$JS.API.CONSUMER.MSG.NEXT.{TASK}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{DLV}.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{INBOX}.>"
  token: 6
  cite: "§9 items 3 and 4; §8 Durable backstop"

- code: C587
  kind: pinned-token
  title: who binds a consumer of chat names it
  severity: error
  families:
    - "$JS.API.CONSUMER.MSG.NEXT.{CHAT}.>"
  token: 6
  by: [observer, admin, storage-keeper]
  cite: "App. B Agent, Observer"

- code: C588
  kind: pinned-token
  title: who binds an inbox durable names it
  severity: error
  families:
    - "$JS.API.CONSUMER.MSG.NEXT.{DM}.>"
  token: 6
  by: [admin, storage-keeper]
  cite: "§9 item 3"

- code: C589
  kind: pinned-token
  title: who acknowledges names the consumer
  severity: error
  families:
    - "$JS.ACK.{TASK}.>"
    - "$JS.ACK.{DLV}.>"
    - "$JS.ACK.{INBOX}.>"
  token: 3
  cite: "§9 item 3; §8 Durable backstop"

- code: C590
  kind: pinned-token
  title: who acknowledges chat or inboxes names the consumer
  severity: error
  families:
    - "$JS.ACK.{CHAT}.>"
    - "$JS.ACK.{DM}.>"
  token: 3
  by: [observer, admin]
  cite: "App. B Agent, Observer, Admin"

- code: C591
  kind: pinned-token
  title: who makes a consumer of the messaging plane names it and its kind of subject
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{TASK}.>"
    - "$JS.API.CONSUMER.CREATE.{DLV}.>"
    - "$JS.API.CONSUMER.CREATE.{INBOX}.>"
  tokens: [5, 6, 7, 8]
  cite: "§8 Durable consumers; §9 item 3"

- code: C592
  kind: pinned-token
  title: who makes a consumer of chat or inboxes names it and its kind of subject
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{CHAT}.>"
    - "$JS.API.CONSUMER.CREATE.{DM}.>"
  tokens: [5, 6, 7, 8]
  by: [observer, admin, storage-keeper]
  cite: "§8 Durable consumers; App. B"

- code: C593
  kind: pinned-token
  title: who deletes a consumer names it
  severity: error
  families:
    - "$JS.API.CONSUMER.DELETE.{CHAT}.>"
    - "$JS.API.CONSUMER.DELETE.{DM}.>"
    - "$JS.API.CONSUMER.DELETE.{DLV}.>"
    - "$JS.API.CONSUMER.DELETE.{channels}.>"
  token: 5
  by: [observer, admin, storage-keeper]
  cite: "§13.9 Deletes beyond these rows; App. B Agent"

- code: C594
  kind: confined
  title: a consumer is made with a filter of the grammar
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPJ}.>"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}.>"
    - "$JS.API.CONSUMER.CREATE.{EPR}.>"
    - "$JS.API.CONSUMER.CREATE.{EPF}.>"
    - "$JS.API.CONSUMER.CREATE.{EPW}.>"
    - "$JS.API.CONSUMER.CREATE.{EPE}.>"
    - "$JS.API.CONSUMER.CREATE.{EPT}.>"
    - "$JS.API.CONSUMER.CREATE.{WFJ}.>"
    - "$JS.API.CONSUMER.CREATE.{TASK}.>"
    - "$JS.API.CONSUMER.CREATE.{INBOX}.>"
    - "$JS.API.CONSUMER.CREATE.{DLV}.>"
    - "$JS.API.CONSUMER.CREATE.{auth}.>"
    - "$JS.API.CONSUMER.CREATE.{records}.>"
  direction: publish
  within:
    - "$JS.API.CONSUMER.CREATE.{EPJ}.*.{P}.epj.*.>"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}.*.{P}.ept.*.*.*.*.schedule"
    - "$JS.API.CONSUMER.CREATE.{EPR}.*.{P}.epr.*.*.*.*.>"
    - "$JS.API.CONSUMER.CREATE.{EPF}.*.{P}.epf.*.dec.>"
    - "$JS.API.CONSUMER.CREATE.{EPF}.*.{P}.epf.*.goal.*.*.*.>"
    - "$JS.API.CONSUMER.CREATE.{EPW}.*.{P}.epw.*.*.>"
    - "$JS.API.CONSUMER.CREATE.{EPE}.*.{P}.epe.*.*.*.ev.>"
    - "$JS.API.CONSUMER.CREATE.{EPE}.*.{P}.epe.*.*.*.goal.*.*.*.>"
    - "$JS.API.CONSUMER.CREATE.{EPT}.*.{P}.ept.*.*.*.*.fire"
    - "$JS.API.CONSUMER.CREATE.{WFJ}.*.{P}.wfj.*"
    - "$JS.API.CONSUMER.CREATE.{TASK}.*.{P}.svc.*.>"
    - "$JS.API.CONSUMER.CREATE.{INBOX}.*.{P}.dinbox.>"
    - "$JS.API.CONSUMER.CREATE.{DLV}.*.{P}.dlv.*.*.*"
    - "$JS.API.CONSUMER.CREATE.{auth}.*.$KV.{auth.bucket}.>"
    - "$JS.API.CONSUMER.CREATE.{records}.*.$KV.{records.bucket}.*.>"
  cite: "§8 Durable consumers; §13.9 Consumer-name grammar; §14.6"

- code: C595
  kind: pinned-token
  title: a durable of facts, work, events or fires is of one endpoint
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPJ}.>"
    - "$JS.API.CONSUMER.CREATE.{EPF}.>"
    - "$JS.API.CONSUMER.CREATE.{EPW}.>"
    - "$JS.API.CONSUMER.CREATE.{EPE}.>"
    - "$JS.API.CONSUMER.CREATE.{EPT}.>"
  tokens: [6, 7, 8, 9]
  cite: "§13.9 Consumer-name grammar"

- code: C596
  kind: pinned-token
  title: a durable of one pool, form or run
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{EPW}.>"
    - "$JS.API.CONSUMER.CREATE.{EPF}.>"
  tokens: [10]
  cite: "§13.9 Consumer-name grammar; §14.6"

- code: C597
  kind: pinned-token
  title: a replay, a record writer, a reader of records
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{WFJ}.>"
    - "$JS.API.CONSUMER.CREATE.{EPR}.>"
    - "$JS.API.CONSUMER.CREATE.{EPT_REQ}.>"
  tokens: [6, 7, 8]
  cite: "§13.9 Record writer consume, Caller durable reads; §14.6"

- code: C598
  kind: pinned-token
  title: a replay is of one run
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{WFJ}.>"
  token: 9
  cite: "§14.6"

- code: C599
  kind: confined
  title: an artifact is read by its digest's rail
  severity: error
  families:
    - "$JS.API.DIRECT.GET.{EPC}"
    - "$JS.API.DIRECT.GET.{EPC}.>"
  direction: publish
  within:
    - "$JS.API.DIRECT.GET.{EPC}.{P}.epc.>"
  cite: "§13.9 Contract-artifact read"
