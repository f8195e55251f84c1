# Streams, buckets and consumer names. Messaging plane: §7, §8, Appendix B; control surface: §13.9, §13.12, §14.4.
#
# One shape for all of them. Roll-up, atomic and batched publishing, counters, schedules and marker TTLs each hand an ordinary
# publisher a power over subjects that its grant does not name; deletion and purge by the API are denied except where a row
# declares PURGE. Consequence for the buckets: a KV delete is a put with a marker header and works; a KV purge needs roll-up
# and does not, and no writer of one key can reach another.
#
# The messaging plane is deleted by teardown alone: the members and ACL records carry sequences of CHAT, so that they must not
# outlive it. What the rest of the plane is authorized by (members, acl, both leases) is create-or-verify: it takes no update but
# for more replicas (ADR 39). So is the control surface, and nobody deletes it: a space ends by deleting its accounts (D13).
# There "protect" is a floor that a reader of the live configuration judges by, since no update can come that it would refuse.

defaults:
  streams:
    retention: limits
    storage: file
    discard: old
    max_consumers: -1
    max_msgs: -1
    max_bytes: -1
    max_age: 0s
    max_msgs_per_subject: -1
    max_msg_size: -1
    num_replicas: 1
    no_ack: false                        # publishers need their acknowledgement (§8 publishes through JetStream)
    duplicate_window: 2m                 # 0 would mean the same, but silently
    compression: none
    allow_direct: false
    mirror_direct: false
    discard_new_per_subject: false
    sealed: false
    deny_delete: true
    deny_purge: true
    allow_rollup_hdrs: false
    allow_msg_ttl: false
    subject_delete_marker_ttl: 0s        # set, it would turn roll-up on and deny_purge off
    allow_msg_counter: false
    allow_atomic: false
    allow_batched: false
    allow_msg_schedules: false
  buckets:
    retention: limits
    storage: file
    discard: new
    max_consumers: -1
    max_msgs: -1
    max_bytes: -1
    max_msg_size: -1
    num_replicas: 1
    no_ack: false
    duplicate_window: 100ms              # no KV writer sets a message id: the shortest window that the broker accepts
    compression: none
    allow_direct: false                  # a get is the leader's, not a follower's, and never bears a reply of chosen content
    mirror_direct: false
    discard_new_per_subject: false
    sealed: false
    deny_delete: true
    deny_purge: true
    allow_rollup_hdrs: false
    allow_msg_ttl: false
    subject_delete_marker_ttl: 0s
    allow_msg_counter: false
    allow_atomic: false
    allow_batched: false
    allow_msg_schedules: false

# closed: no row of an overlay reaches it (ADR 19). So is what decides or authorizes (D15), and what carries one principal's words or
# work to another: what is left are chat, presence, the registry, the membership feed and the lease that agents read.
streams:
  CHAT:
    name: "CHAT_{space}"
    subjects: ["{P}.chat.>"]
    account: space
    max_msgs_per_subject: 1000
    discard: old
    allow_direct: true                   # §8 asks for it; no profile holds a DIRECT.GET on it
    deny_purge: false                    # purger
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, deny_delete, allow_rollup_hdrs, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Backing streams"

  DM:
    name: "DM_{space}"
    closed: true
    subjects: ["{P}.inst.>"]
    account: space
    allow_direct: false                  # §8: Direct Get would bypass the consumer-create deny
    deny_purge: false                    # purger
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, allow_direct, mirror_direct, deny_delete,
              allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched,
              allow_msg_schedules]
    cite: "§8 Backing streams"

  TASK:
    name: "TASK_{space}"
    closed: true
    subjects: ["{P}.svc.>"]
    account: space
    retention: workqueue
    allow_direct: false                  # §8: as DM
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Backing streams"

  # The mixed pre-auth fan-out store. A work queue: an entry stays until the reader acknowledges it, and the one reader is
  # structural, because the broker refuses a second consumer whose filter overlaps.
  INBOX:
    name: "INBOX_{space}"
    closed: true
    subjects: ["{P}.dinbox.>"]
    account: space
    retention: workqueue
    max_age: 720h                        # §4 bounds durable delivery by retention; entries of retired lifecycles must end
    allow_direct: false
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Durable backstop (fixed here)"

  # The per-member handoff. "The entry remains pending" in the member's durable until the member confirmed it (§8), and stays stored
  # until its age: only then can that durable have one replica (ADR 67). An entry for a member without a durable waits; under
  # interest retention it would be lost in silence.
  DLV:
    name: "DLV_{space}"
    closed: true
    subjects: ["{P}.dlv.>"]
    account: space
    retention: limits
    former-retention: workqueue          # the broker cannot change it: a space that was made so stays so
    max_age: 720h
    allow_direct: false
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Durable backstop (fixed here)"

  # ---- control surface: ingress. What anybody with a grant appends, and no reader believes --------------------------------------

  EPJ:
    name: "EPJ_{space}"
    closed: true
    subjects: ["{P}.epj.>"]
    account: space
    retention: limits
    max_age: 72h                         # §13.12: at least recovery and redelivery lag; below what any decision fact is kept for
    duplicate_window: 100ms              # the server's minimum: nobody sets Nats-Msg-Id, and a hostile id suppresses the fewest (§13.4)
    allow_direct: false
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPJ; §13.4"

  EPT_REQ:
    name: "EPT_REQ_{space}"
    closed: true
    subjects: ["{P}.ept.*.*.*.*.schedule"]
    account: space
    retention: limits
    max_age: 72h
    duplicate_window: 100ms
    allow_direct: false
    allow_msg_schedules: false           # §13.12: a client's scheduling headers are inert here; the broker refuses them (10188)
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPT_REQ"

  EPR:
    name: "EPR_{space}"
    closed: true
    subjects: ["{P}.epr.>"]
    account: space
    retention: limits
    max_age: 72h
    duplicate_window: 100ms
    allow_direct: false
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPR"

  EPE:                                   # events and progress: durable and replayable, never facts (§13.4)
    name: "EPE_{space}"
    closed: true
    subjects: ["{P}.epe.>"]
    account: space
    retention: limits
    max_age: 168h                        # space policy (§13.12): a week
    duplicate_window: 100ms
    allow_direct: false                  # catch-up is the mediator's durable; nobody holds a direct get
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPE"

  # ---- control surface: what decides --------------------------------------------------------------------------------------------

  # Every fact is the first and only message of its subject: the writers' create-only fence is also the broker's. An
  # acknowledgement that somebody sends to an existing fact's subject is refused instead of hiding it. No age: the horizon is
  # stated by outcome (§13.12 retention floor), and the longest of them is a receipt's 90 days, a pool item's expiry or a space's
  # own choice; without an age no floor can be missed. Tombstones in place of evicted results are for stores that evict.
  EPF:
    name: "EPF_{space}"
    closed: true
    subjects: ["{P}.epf.>"]
    account: authority
    retention: limits
    max_age: 0s
    max_msgs_per_subject: 1
    discard: new
    discard_new_per_subject: true
    duplicate_window: 100ms
    allow_direct: true                   # §13.12: for reads that fence nothing; every read of the matrix is the leader's
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPF, Retention floor; §13.4"

  EPW:                                   # one item per subject; it leaves when its owner acknowledges it
    name: "EPW_{space}"
    closed: true
    subjects: ["{P}.epw.>"]
    account: authority
    retention: workqueue
    max_age: 0s                          # §13.8: at least the longest work expiry and a margin; items end by settlement
    max_msgs_per_subject: 1
    discard: new
    discard_new_per_subject: true
    duplicate_window: 100ms
    allow_direct: false                  # §13.12: no reader can take the follower's path even by mistake
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPW; §13.8 Pool coupling"

  # The broker turns roll-up on and deny_purge off wherever schedules are on, and refuses discard new beside them: what is
  # written here is what a server stores. Nobody holds PURGE on it. allow_msg_ttl stays off: a schedule may ask for no TTL.
  EPT:
    name: "EPT_{space}"
    closed: true
    subjects: ["{P}.ept.*.*.*.*.armed", "{P}.ept.*.*.*.*.fire"]
    account: authority
    retention: limits
    max_age: 0s                          # §13.12: at least the longest deadline and a margin
    duplicate_window: 100ms
    discard: old
    allow_direct: false                  # the arm's sequence read is the leader's (§13.9)
    allow_msg_schedules: true
    allow_rollup_hdrs: true
    deny_purge: false
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, no_ack, sealed, deny_delete, allow_direct, mirror_direct, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, duplicate_window]
    cite: "§13.12 EPT, timer scheduling"

  # An evicted prefix is not a shorter journal: it is a run that performs its effects again. It ends by purge of its subject.
  WFJ:
    name: "WFJ_{space}"
    closed: true
    subjects: ["{P}.wfj.*"]
    account: authority
    retention: limits
    storage: file
    max_age: 0s
    discard: new                         # a limit that somebody adds fails loud instead of evicting
    duplicate_window: 100ms
    allow_direct: false                  # §13.12: a stale miss reads as "this step never ran"
    deny_purge: false                    # run-purger (§14.4 Retirement)
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, allow_direct, mirror_direct, allow_rollup_hdrs,
              allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules,
              duplicate_window]
    cite: "§13.12 WFJ; §14.4"

  EPC:                                   # permanent: neither deleted, nor purged, nor replaced, nor aged out
    name: "EPC_{space}"
    closed: true
    subjects: ["{P}.epc.*"]
    account: authority
    retention: limits
    max_age: 0s
    max_msgs_per_subject: 1
    discard: new
    discard_new_per_subject: true
    duplicate_window: 100ms
    allow_direct: true                   # §13.12: the last-by-subject read is the fetch path
    deny_delete: true
    deny_purge: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPC, Retention floor; §13.7"

buckets:
  presence:
    name: "cotal_presence_{space}"
    account: space
    history: 1
    ttl: 6000ms                          # §6 liveness window
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, mirror_direct,
              allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched,
              allow_msg_schedules]
    cite: "§6; §8 KV buckets"

  channels:
    name: "cotal_channels_{space}"
    account: space
    history: 1
    ttl: 0s
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, max_age, max_msgs, max_bytes, deny_delete, deny_purge,
              allow_direct, mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    initial:
      "=defaults":                       # §7: MUST be written at space creation from the deployment profile
        deliveryClass: "{deliveryDefault}"
    cite: "§7; §8 KV buckets"

  membership:                            # derived and display-only
    name: "cotal_membership_{space}"
    account: space
    history: 1
    ttl: 0s
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, mirror_direct,
              allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched,
              allow_msg_schedules]
    cite: "§8 Derived channel-membership feed"

  members:                               # who is a durable member of which channel, with join and leave cursors
    name: "cotal_members_{space}"
    closed: true
    account: space
    history: 1
    ttl: 0s
    update: false
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, deny_delete, deny_purge, allow_direct, mirror_direct, allow_rollup_hdrs, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§7 Channel membership (fixed here)"

  acl:                                   # the read ACL that the trusted reader re-authorizes against
    name: "cotal_acl_{space}"
    closed: true
    account: space
    history: 1
    ttl: 0s
    update: false
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, deny_delete, deny_purge, allow_direct, mirror_direct, allow_rollup_hdrs, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Durable backstop; §9 item 5 (fixed here)"

  deliveryLease:                         # lease and readiness of the delivery daemon; agents may look, it gates nothing
    name: "cotal_delivery_{space}"
    account: space
    history: 1
    ttl: 30s
    update: false
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, mirror_direct,
              allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched,
              allow_msg_schedules]
    cite: "App. B DLVKV (fixed here)"

  managerLease:
    name: "cotal_manager_{space}"
    closed: true
    account: space
    history: 1
    ttl: 10s
    update: false
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, mirror_direct,
              allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched,
              allow_msg_schedules]
    cite: "App. B supervisor (fixed here)"

  # ---- control surface ----------------------------------------------------------------------------------------------------------

  # Primary, without any bucket-wide eviction: a finite limit would evict an authority key's only row when another key is written.
  records:
    name: "cotal_records_{space}"
    closed: true
    account: authority
    history: 1
    ttl: 0s
    allow_direct: true                   # §13.12: for reads that fence nothing
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, no_ack, sealed, deny_delete, deny_purge, allow_direct, mirror_direct, allow_rollup_hdrs,
              allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§13.12 records, Retention floor"

  auth:                                  # the credential ledger, its gates, the session ledger, the plane claim
    name: "cotal_auth_{space}"
    closed: true
    account: authority
    history: 1
    ttl: 0s                              # never a bucket-wide age: an aged-out gate would reopen minting
    allow_direct: false                  # §13.12: a follower's answer would defeat read-your-writes
    allow_msg_ttl: true                  # per key, on cred, epcred and bysrc rows alone
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, no_ack, sealed, deny_delete, deny_purge, allow_direct, mirror_direct, allow_rollup_hdrs,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§13.12 auth, Retention floor; §13.1"

# Every consumer pulls: a push consumer's delivery subject is not confined by any grant. max_deliver is -1, because a message
# that has used up a finite ceiling stays stored and is never seen again.
consumers:
  chatHistD:                             # one per read, then deleted; its filter is the row's, one channel of the read ACL
    name: "chathist_{owner}-{actor}-{uid}"
    stream: CHAT
    ephemeral: true
    start: all
    ack: none
    max_deliver: -1
    inactive_threshold: 60s              # what an interrupted read leaves behind ends by itself
    mem_storage: true
    unique: "owner, actor and uid admit neither '-' nor '.': the two dashes split the name"
    cite: "§8 Durable consumers; §9 item 4"

  dmD:
    name: "dm_{owner}-{actor}-{uid}"
    stream: DM
    filter: "{P}.inst.{owner}.{actor}.>"
    start: after-frontier                # §8: ByStartSequence, activationFrontier + 1; never all
    ack: explicit
    ack_wait: 60000ms
    max_deliver: -1
    replicas: 1                          # with three, each agent is two Raft groups (ADR 67)
    unique: "as chatHistD"
    cite: "§8 Durable consumers"

  # Start is all: the uid in the filter does what a frontier does. It is never reused, so that no predecessor's entry can carry it.
  dlvD:
    name: "dlv_{owner}-{actor}-{uid}"
    stream: DLV
    filter: "{P}.dlv.{owner}.{actor}.{uid}"
    start: all
    ack: explicit
    ack_wait: 60000ms
    max_deliver: -1
    replicas: 1
    unique: "as chatHistD"
    cite: "§8 Durable backstop; App. B dlvD"

  svcD:
    name: "svc_{role}"
    stream: TASK
    filter: "{P}.svc.{role}.>"
    start: all                           # work queue; successive holders drain one pool (§8)
    ack: explicit
    ack_wait: 60000ms
    max_deliver: -1
    unique: "role is the only part"
    cite: "§8 Durable consumers"

  fanout:
    name: "fanout"
    stream: CHAT
    filter: "{P}.chat.>"
    standing: true
    start: all                           # recreated over a filled stream it must miss nothing; copies are deduplicated by id
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "one literal; no other consumer name of CHAT lacks an underscore"
    cite: "§8 Durable backstop (fixed here)"

  reader:
    name: "reader"
    stream: INBOX
    filter: "{P}.dinbox.>"
    standing: true
    start: all
    ack: explicit                        # after the copy is in DLV, a per-member store with the same semantics
    ack_wait: 60s
    max_deliver: -1
    unique: "one literal, the only consumer of its stream"
    cite: "§8 Durable backstop (fixed here)"

  # ---- control surface (§13.9 Consumer-name grammar) ----------------------------------------------------------------------------

  # One at a time: "count, decide, enqueue" of a pool's admission may not overlap (§13.6 Virtual endpoints); the canonicalizer is
  # a singleton, so that nothing else is lost.
  canonD:
    name: "canon_{endpoint}"
    stream: EPJ
    filter: "{P}.epj.{endpoint}.>"
    start: all
    ack: explicit
    ack_wait: 60s
    max_ack_pending: 1
    max_deliver: -1
    unique: "the endpoint is the only part, as one token; the dots of its name become '_', which no label admits"
    cite: "§13.9 canonD; §13.6"

  poolD:
    name: "pool_{endpoint}_{pool}"
    stream: EPW
    filter: "{P}.epw.{endpoint}.{pool}.>"
    start: all                           # work queue
    ack: explicit
    ack_wait: 60s                        # redelivery to the owner, never the lease (§13.5)
    max_ack_pending: 1024                # §13.8 Backpressure
    max_deliver: -1                      # a finite ceiling strands items outside both counters of the occupancy
    unique: "a pool admits no '_', an endpoint does: the last '_' splits the name"
    cite: "§13.9 poolD; §13.12 EPW"

  timerD:
    name: "timerw_{space}"
    stream: EPT_REQ
    filter: "{P}.ept.*.*.*.*.schedule"
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "the space is the only part; no other name begins with timerw_"
    cite: "§13.9 timerD"

  recwD:
    name: "recw_{space}-{kind}"
    stream: EPR
    filter: "{P}.epr.*.*.*.{kind}.>"
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "the stream belongs to one space, so that what follows 'recw_<space>-' is the kind: one of a closed list without '_', or a
      third party's as one token, whose dots become the '_' that no label admits"
    cite: "§13.9 recwD"

  effD:                                  # one for all instances: each accepted decision goes to exactly one of them
    name: "eff_{endpoint}"
    stream: EPF
    filter: "{P}.epf.{endpoint}.dec.>"
    start: all
    ack: explicit
    ack_wait: 60s
    max_ack_pending: 1024
    max_deliver: -1
    unique: "as canonD"
    cite: "§13.9 effD"

  decD:
    name: "dec_{uid}-{r.endpoint}"
    stream: EPF
    filter: "{P}.epf.{r.endpoint}.dec.{owner}.{actor}.{uid}.>"
    start: all                           # the uid in the filter is never reused: no predecessor's fact can carry it
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "a uid admits no '-': the first '-' splits the name"
    cite: "§13.9 decD"

  goalD:
    name: "goal_{uid}-{r.endpoint}"
    stream: EPF
    filter: "{P}.epf.{r.endpoint}.goal.{owner}.{actor}.{uid}.>"
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "as decD"
    cite: "§13.9 goalD"

  eveD:                                  # its filter is the row's: below ev, or the holder's own goals
    name: "eve_{uid}-{r.endpoint}-{r.gid}-{r.n}"
    stream: EPE
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "uid, gid and n admit no '-': the first and the last two split the name, and what is between is the endpoint"
    cite: "§13.9 eveD"

  recD:
    name: "rec_{uid}-{r.gid}-{r.n}"
    stream: records
    start: all                           # history 1: the last of each key
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "uid, gid and n admit no '-'"
    cite: "§13.9 recD"

  # The broker's scheduler stores a fire and sends it to no subscriber (measured), so that an instance reads its fires from the
  # stream. Any epoch: a restarted instance must see, and refuse, what its predecessor armed.
  fireD:
    name: "fire_{instance}-{endpoint}"
    stream: EPT
    filter: "{P}.ept.{endpoint}.{instance}.*.*.fire"
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "an instance admits no '-': the first '-' splits the name"
    cite: "§13.9 Timer fire consume; §13.12 (fixed here)"

  wfjD:
    name: "wfj_{runId}_{takeoverId}"
    stream: WFJ
    filter: "{P}.wfj.{runId}"
    start: all
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "neither id admits '_' (D12): the two '_' split the name"
    cite: "§14.4; §14.6"

  # The two sealed scans (§13.9): pull, ephemeral, no acknowledgement, in memory. "Last per subject" and "all" are the same set in
  # a store of history 1; the process that creates one asks for the former, so that an overwrite during a scan is seen.
  ledgerScanD:
    name: "cotal-ledger-scan"
    stream: auth
    filter: "$KV.{auth.bucket}.>"
    ephemeral: true
    start: all
    ack: none
    max_deliver: -1
    inactive_threshold: 60s
    mem_storage: true
    unique: "one literal; every scan of its stream is serialized on it"
    cite: "§13.9 Auth-ledger enumeration"

  recordsScanD:
    name: "cotal-records-scan"
    stream: records
    filter: "$KV.{records.bucket}.oblig.>"
    ephemeral: true
    start: all
    ack: none
    max_deliver: -1
    inactive_threshold: 60s
    mem_storage: true
    unique: "one literal; no other consumer of its stream lacks the prefix rec_"
    cite: "§13.9 Obligation enumeration"
