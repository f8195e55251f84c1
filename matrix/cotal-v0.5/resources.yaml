# Streams, buckets and consumer names. Messaging plane: §7, §8, Appendix B; control surface: §13.9, §13.12, §14.4.
# All stores share the defaults below. Roll-up, atomic and batched publishing, counters, schedules and marker TTLs are off, because each
# lets a publisher affect subjects outside its grant. Deletion and purge through the API are denied unless a row declares PURGE. So a KV
# delete (a put with a marker header) works, a KV purge (a roll-up) does not, and the writer of one key cannot affect another.
# Only teardown deletes the messaging plane. The members and ACL records hold sequences of CHAT, so they must not outlive it. The stores
# that authorize (members, acl, both leases) and the control surface are create-or-verify: their only update is more replicas (design/keys#replicas). The
# control surface is never deleted; a space ends when its accounts are deleted (Choice 13). As no other update can happen there, "protect" is the
# floor against which the live configuration is judged.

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
    duplicate_window: 2m                 # stated explicitly; 0 would also mean two minutes
    compression: none
    allow_direct: false
    mirror_direct: false
    discard_new_per_subject: false
    sealed: false
    deny_delete: true
    deny_purge: true
    allow_rollup_hdrs: false
    allow_msg_ttl: false
    subject_delete_marker_ttl: 0s        # any other value would turn roll-up on and deny_purge off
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
    allow_direct: false                  # the leader answers every get, and no reply has content that a holder chose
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

# closed: an overlay's rows may not reach the store (design/compiler#overlays). That applies to every store that decides or authorizes (Choice 15), or carries one
# principal's messages or work to another. Chat, presence, the registry, the membership feed and the lease that agents read stay open.
streams:
  CHAT:
    name: "CHAT_{space}"
    subjects: ["{P}.chat.>"]
    account: space
    max_msgs_per_subject: 1000
    discard: old
    allow_direct: true                   # §8 asks for it; no profile holds a DIRECT.GET on it
    deny_purge: false                    # for the purger
    when-full: drop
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
    deny_purge: false                    # for the purger
    when-full: refuse                    # the plane makes room by purging what was read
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
    when-full: refuse
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Backing streams"

  # The mixed pre-auth store. As a work queue it keeps an entry until the reader acknowledges it, and it has only one reader, because the
  # broker refuses a second consumer with an overlapping filter. It copies each post, which CHAT may drop in a burst before the fan-out sees it.
  INBOX:
    name: "INBOX_{space}"
    closed: true
    subjects: ["{P}.dinbox.>"]
    account: space
    sources: [CHAT]
    sources-under: "{P}.dinbox.post"
    formerly:
      sources: none
    retention: workqueue
    max_age: 720h                        # §4 bounds durable delivery by retention
    when-full: drop                      # members then get a notice of the gap
    allow_direct: false
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Durable backstop (fixed here)"

  # The per-member handoff. "The entry remains pending" in the member's durable until the member confirms it (§8). It goes with that
  # confirmation, or with the durable. The services make a copy only for a lifecycle with an ACL entry, and limit what waits for one member.
  DLV:
    name: "DLV_{space}"
    closed: true
    subjects: ["{P}.dlv.>"]
    account: space
    retention: interest
    former-retention: workqueue          # the broker cannot change this one, so the oldest spaces keep it
    formerly:
      retention: limits
      max_age: 720h
    when-full: refuse
    allow_direct: false
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, allow_direct, mirror_direct,
              deny_delete, deny_purge, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter,
              allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Durable backstop (fixed here)"

  # ---- control surface: ingress. Any holder of a grant appends here, so readers do not trust it ----
  EPJ:
    name: "EPJ_{space}"
    closed: true
    subjects: ["{P}.epj.>"]
    account: space
    retention: limits
    max_age: 72h                         # §13.12: at least the recovery and redelivery lag, and shorter than any decision fact is kept
    duplicate_window: 100ms              # the server's minimum: no client sets Nats-Msg-Id, and a hostile id suppresses the least (§13.4)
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
    allow_direct: false                  # catch-up uses the mediator's durable; no profile has a direct get
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPE"

  # ---- control surface: authoritative stores ----
  # Each fact is the only message of its subject, so the broker enforces the writers' create-only fence. An acknowledgement redirected to an
  # existing fact's subject is refused and cannot hide the fact. There is no max_age, so no retention floor (§13.12) can be missed: the
  # longest is a receipt's 90 days, a pool item's expiry or the space's own choice. Only stores that evict need tombstones for results.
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
    allow_direct: true                   # §13.12: for reads that fence nothing; the leader serves every read in this contract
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
    max_age: 0s                          # §13.8: at least the longest work expiry plus a margin; settlement removes items
    max_msgs_per_subject: 1
    discard: new
    discard_new_per_subject: true
    duplicate_window: 100ms
    allow_direct: false                  # §13.12: no reader can reach a follower, even by mistake
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
              max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
              mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
              allow_batched, allow_msg_schedules, duplicate_window]
    cite: "§13.12 EPW; §13.8 Pool coupling"

  # With schedules on, the broker turns roll-up on and deny_purge off, and refuses discard: new. The values here are what a server stores.
  # No profile may PURGE it. allow_msg_ttl stays off, so a schedule cannot ask for a TTL.
  EPT:
    name: "EPT_{space}"
    closed: true
    subjects: ["{P}.ept.*.*.*.*.armed", "{P}.ept.*.*.*.*.fire"]
    account: authority
    retention: limits
    max_age: 0s                          # §13.12: at least the longest deadline and a margin
    duplicate_window: 100ms
    discard: old
    allow_direct: false                  # the leader must answer the sequence read before arming (§13.9)
    allow_msg_schedules: true
    allow_rollup_hdrs: true
    deny_purge: false
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, no_ack, sealed, deny_delete, allow_direct, mirror_direct, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, duplicate_window]
    cite: "§13.12 EPT, timer scheduling"

  # Evicting the start of a journal would make the run repeat its effects. A journal ends only when its subject is purged.
  WFJ:
    name: "WFJ_{space}"
    closed: true
    subjects: ["{P}.wfj.*"]
    account: authority
    retention: limits
    storage: file
    max_age: 0s
    discard: new                         # a limit added later refuses writes instead of evicting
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

  acl:                                   # each lifecycle's channels and capabilities; it authorizes durable copies and mediated reads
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

  # ---- control surface ----
  # A primary without bucket-wide eviction: a finite limit could evict an authority key's only row when another key is written.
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
    allow_msg_ttl: true                  # per key, only on cred, epcred and bysrc rows
    protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, max_age, max_msgs, max_bytes,
              max_msgs_per_subject, no_ack, sealed, deny_delete, deny_purge, allow_direct, mirror_direct, allow_rollup_hdrs,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§13.12 auth, Retention floor; §13.1"

# Every consumer pulls, because no grant confines a push consumer's delivery subject. max_deliver is -1, because a message that exhausts a
# finite limit stays stored but is never delivered again.
consumers:
  chatHistD:                             # one per read, then deleted; the row sets its filter to one channel of the read ACL
    name: "chathist_{owner}-{actor}-{uid}"
    stream: CHAT
    ephemeral: true
    start: all
    ack: none
    max_deliver: -1
    inactive_threshold: 60s              # removes the consumer of an interrupted read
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
    replicas: 1                          # with three, each agent would cost a second Raft group (design/cotal#consumer-replicas)
    unique: "as chatHistD"
    cite: "§8 Durable consumers"

  # It starts at "all" and needs no frontier: the uid in the filter is never reused, so no predecessor's entry matches.
  dlvD:
    name: "dlv_{owner}-{actor}-{uid}"
    stream: DLV
    filter: "{P}.dlv.{owner}.{actor}.{uid}"
    start: all
    ack: explicit
    ack_wait: 60000ms
    max_deliver: -1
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
    start: all                           # must miss nothing if recreated over a filled stream; copies are deduplicated by id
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
    ack: explicit                        # acknowledged once the copy is in DLV, a per-member store with the same semantics
    ack_wait: 60s
    max_deliver: -1
    unique: "one literal, the only consumer of its stream"
    cite: "§8 Durable backstop (fixed here)"

  # ---- control surface (§13.9 Consumer-name grammar) ----
  # One message at a time, because a pool's "count, decide, enqueue" must not overlap (§13.6 Virtual endpoints). The canonicalizer is a
  # singleton, so this costs no parallelism.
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
    ack_wait: 60s                        # times redelivery to the owner, never the lease (§13.5)
    max_ack_pending: 1024                # §13.8 Backpressure
    max_deliver: -1                      # a finite limit would strand items outside both occupancy counters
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
    start: all                           # the uid in the filter is never reused, so no predecessor's fact matches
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

  eveD:                                  # the row sets its filter: below ev, or the holder's own goals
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
    start: all                           # with history 1, this is the last value of each key
    ack: explicit
    ack_wait: 60s
    max_deliver: -1
    unique: "uid, gid and n admit no '-'"
    cite: "§13.9 recD"

  # The broker's scheduler stores a fire but sends it to no subscriber (measured), so an instance reads its fires from the stream. The
  # filter allows any epoch: a restarted instance must see, and refuse, the timers of its predecessor.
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
    unique: "neither id admits '_' (Choice 12): the two '_' split the name"
    cite: "§14.4; §14.6"

  # The two sealed scans (§13.9): pull, ephemeral, unacknowledged, in memory. With history 1, "last per subject" and "all" give the same
  # set. The process that creates a scan asks for the former, so that it sees an overwrite during the scan.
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
