# Streams, buckets and consumer names. Messaging plane: §7, §8, Appendix B; control surface: §13.9, §13.12, §14.4.
# All stores share the defaults below. Roll-up, atomic and batched publishing, counters, schedules and marker TTLs are off, because each
# lets a publisher affect subjects outside its grant. Deletion and purge through the API are denied unless a row declares PURGE. So a KV
# delete (a put with a marker header) works, a KV purge (a roll-up) does not, and the writer of one key cannot affect another.
# Only teardown deletes the messaging plane. The members and ACL records hold sequences of CHAT, so they must not outlive it. The stores
# that authorize (members, acl, both leases) and the control surface are create-or-verify: their only update is more replicas (design/keys#replicas). The
# control surface is never deleted; a space ends when its accounts are deleted (Choice 13). As no other update can happen there, "protect" is the
# floor against which the live configuration is judged.
# "owners" lists who may write a store, and who may read it in which way; all else is for no profile. The audit checks the rows against it.
# A new store needs only "write" and "read". "code" and "was" keep the codes of released findings.

defaults:
  # For a store without a list of its own.
  protect: [subjects, mirror, sources, republish, subject_transform, retention, storage, discard, discard_new_per_subject, max_age,
            max_msgs, max_bytes, max_msgs_per_subject, max_msg_size, no_ack, sealed, deny_delete, deny_purge, allow_direct,
            mirror_direct, allow_rollup_hdrs, allow_msg_ttl, subject_delete_marker_ttl, allow_msg_counter, allow_atomic,
            allow_batched, allow_msg_schedules, duplicate_window]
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
    when-full: trim                      # the plane drops the posts of the largest senders
    update: true
    delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, deny_delete, allow_rollup_hdrs, allow_msg_ttl,
              subject_delete_marker_ttl, allow_msg_counter, allow_atomic, allow_batched, allow_msg_schedules]
    cite: "§8 Backing streams"
    owners:
      write: [agent, operator]
      subscribe: [admin, agent, observer, storage-keeper]
      stream.info: [admin, agent, delivery, observer, read-mediator]
      stream.purge: [purger]
      consumer.ack: [admin, delivery, observer]
      consumer.create: [admin, agent, observer, provisioner, read-mediator, storage-keeper]
      consumer.delete: [admin, agent, observer, read-mediator, storage-keeper]
      consumer.info: [admin, agent, delivery, observer, provisioner, read-mediator, storage-keeper]
      consumer.next: [admin, agent, delivery, observer, read-mediator, storage-keeper]
      cite: "§9 Profiles, item 4; App. B Observer, Admin, Agent, Observer and Admin sub.allow; §8 Durable backstop, durable frontier"
      code: C860
      was: [C127, C150, C151, C152, C153, C156, C566, C624, C625, C639, C642, C643, C825]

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
    owners:
      write: [agent, operator, storage-notifier]
      subscribe: [admin, storage-keeper]
      stream.info: [admin]
      stream.purge: [purger]
      consumer.create: [admin, provisioner, storage-keeper]
      consumer.delete: [admin, deprovisioner, storage-keeper]
      consumer.info: [admin, agent, provisioner, read-mediator, storage-keeper]
      consumer.next: [storage-keeper]
      consumer.use: [admin, agent, read-mediator]
      cite: "§9 Profiles, item 3; App. B Observer, Admin, Agent, Agent pub.allow; §13.9 Deletes beyond these rows"
      code: C861
      was: [C127, C150, C151, C152, C153, C155, C162, C567, C624, C629, C640, C826]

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
    owners:
      write: [agent, operator]
      subscribe: [admin, storage-keeper]
      consumer.create: [provisioner]
      consumer.info: [agent, provisioner, read-mediator]
      consumer.use: [agent, read-mediator]
      cite: "§9 Profiles, item 3; App. B Observer, Admin, Agent"
      code: C862
      was: [C127, C150, C151, C152, C153, C154, C568, C624, C630, C641, C826]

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
    owners:
      write: [delivery]
      consumer.create: [provisioner]
      consumer.info: [delivery, provisioner]
      consumer.use: [delivery]
      cite: "§8 Durable backstop; App. B INBOX, DLV; §9 item 3, item 5"
      code: C863
      was: [C122, C150, C151, C152, C153, C154, C157, C158, C569, C624, C630]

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
    owners:
      write: [delivery]
      stream.info: [delivery]
      consumer.create: [provisioner]
      consumer.delete: [deprovisioner]
      consumer.info: [agent, provisioner, read-mediator]
      consumer.use: [agent, read-mediator]
      cite: "§8 Durable backstop, Durable backstop (fixed here); App. B INBOX, DLV, Agent; §9 item 3, metadata bound; §13.9 Deletes
        beyond these rows"
      code: C864
      was: [C122, C150, C151, C152, C153, C154, C161, C568, C624, C641, C878]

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
    cite: "§13.12 EPJ; §13.4"
    owners:
      write: [agent, redeemed]
      consumer.create: [canonicalizer]
      consumer.info: [canonicalizer]
      consumer.use: [canonicalizer]
      cite: "§13.9 Journal submission append, Canonicalizer consume"
      code: C251
      was: [C152, C291, C304, C305, C331, C576, C624, C630]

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
    cite: "§13.12 EPT_REQ"
    owners:
      write: [endpoint-serve, supervisor]
      consumer.create: [timer-writer]
      consumer.info: [timer-writer]
      consumer.use: [timer-writer]
      cite: "§13.9 Timer schedule request, Timer request consume, Timer fire consume"
      code: C252
      was: [C152, C293, C308, C309, C331, C578, C624, C630, C771]

  EPR:
    name: "EPR_{space}"
    closed: true
    subjects: ["{P}.epr.>"]
    account: space
    retention: limits
    max_age: 72h
    duplicate_window: 100ms
    allow_direct: false
    cite: "§13.12 EPR"
    owners:
      write: [delivery, endpoint-serve, supervisor]
      consumer.create: [record-writer]
      consumer.info: [record-writer]
      consumer.use: [record-writer]
      cite: "§13.9 Record write ingress, Record writer consume"
      code: C229
      was: [C152, C292, C306, C307, C331, C577, C624, C630]

  EPE:                                   # events and progress: durable and replayable, never facts (§13.4)
    name: "EPE_{space}"
    closed: true
    subjects: ["{P}.epe.>"]
    account: space
    retention: limits
    max_age: 168h                        # space policy (§13.12): a week
    duplicate_window: 100ms
    allow_direct: false                  # catch-up uses the mediator's durable; no profile has a direct get
    cite: "§13.12 EPE"
    owners:
      write: [delivery, endpoint-serve, supervisor]
      subscribe: [agent, redeemed]
      consumer.create: [provisioner]
      consumer.delete: [deprovisioner, provisioner]
      consumer.info: [provisioner, read-mediator]
      consumer.use: [read-mediator]
      cite: "§13.9 Events, Reader/pool/effects consumer provisioning, Caller durable reads, Live event progress"
      code: C228
      was: [C152, C290, C302, C303, C331, C336, C575, C624, C630, C827]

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
    cite: "§13.12 EPF, Retention floor; §13.4"
    owners:
      write: [admission-mediator, canonicalizer, commit, drain-canceller, goal-writer, retirement-executor]
      stream.msg-get: [admission-mediator, canonicalizer, commit, goal-writer, read-mediator, retirement-cleaner, retirement-executor]
      consumer.create: [provisioner]
      consumer.delete: [deprovisioner, provisioner]
      consumer.info: [endpoint-serve, provisioner, read-mediator, supervisor]
      consumer.use: [endpoint-serve, read-mediator, supervisor]
      cite: "§13.9 Canonical decisions, Result facts, Mediated reads, Reader/pool/effects consumer provisioning, Accepted-fact consume,
        Caller durable reads"
      code: C246
      was: [C152, C282, C290, C298, C299, C331, C336, C573, C624, C630]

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
    cite: "§13.12 EPW; §13.8 Pool coupling"
    owners:
      write: [canonicalizer, drain-reconciler]
      stream.msg-get: [canonicalizer]
      consumer.create: [provisioner]
      consumer.delete: [provisioner]
      consumer.info: [activator, canonicalizer, endpoint-serve, provisioner, retirement-cleaner]
      consumer.use: [endpoint-serve, retirement-cleaner]
      cite: "§13.9 Work-pool enqueue, Drain route reconciler, Work-pool reconciliation probe, Reader/pool/effects consumer provisioning,
        Work-pool consume, Terminal pool cleanup, Canonicalizer consume, Virtual-endpoint activation watch"
      code: C248
      was: [C152, C283, C290, C300, C301, C331, C337, C574, C624, C630]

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
    owners:
      write: [timer-writer]
      subscribe: [endpoint-serve, supervisor]
      stream.msg-get: [timer-writer]
      consumer.create: [provisioner]
      consumer.delete: [provisioner]
      consumer.info: [endpoint-serve, provisioner, supervisor]
      consumer.use: [endpoint-serve, supervisor]
      cite: "§13.9 Timer request consume, Reader/pool/effects consumer provisioning, Timer fire consume (fixed here), Timer fire
        consume; §13.12"
      code: C253
      was: [C152, C284, C290, C312, C313, C331, C337, C579, C624, C630, C771]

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
    owners:
      write: [run-driver]
      stream.purge: [run-purger]
      consumer.create: [run-driver]
      consumer.delete: [run-driver]
      consumer.info: [run-driver]
      consumer.use: [run-driver]
      cite: "§14.6; §14.4 Retirement"
      code: C255
      was: [C152, C294, C310, C311, C331, C333, C340, C580, C624, C630]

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
    cite: "§13.12 EPC, Retention floor; §13.7"
    owners:
      write: [contract-publisher]
      stream.direct-get: [contract-publisher, read-mediator]
      cite: "§13.9 Contract-artifact publication, Contract-artifact read"
      code: C250
      was: [C152, C286, C331, C572, C624, C630]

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
    owners:
      write: [agent, operator]
      stream.info: [admin, agent, delivery, observer, read-mediator]
      stream.msg-get: [delivery, read-mediator]
      consumer.create: [admin, agent, observer]
      consumer.info: [admin, agent, observer]
      cite: "§6 own presence key; App. B Agent, Observer, Admin; §8 durable frontier, Durable backstop (fixed here)"
      code: C128
      was: [C150, C151, C152, C153, C570, C624, C625, C636, C637, C865]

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
    owners:
      write: [channel-writer, provisioner]
      stream.info: [admin, agent, channel-writer, observer, read-mediator]
      stream.msg-get: [admin, agent, channel-writer, delivery, observer, provisioner, read-mediator]
      consumer.create: [admin, agent, observer]
      consumer.delete: [admin, observer]
      consumer.info: [admin, agent, observer]
      cite: "§7; App. B Scoped host profiles, Agent, Observer, Admin; §8 durable frontier"
      code: C123
      was: [C150, C151, C152, C153, C570, C624, C625, C632, C637, C646, C866]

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
    owners:
      write: [membership-rw]
      stream.info: [admin, membership-rw, observer]
      consumer.create: [admin, observer]
      consumer.info: [admin, observer]
      cite: "§8 Derived channel-membership feed; App. B"
      code: C124
      was: [C150, C151, C152, C153, C380, C571, C624, C627, C867]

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
    owners:
      write: [delivery]
      stream.info: [delivery, membership-rw]
      stream.msg-get: [delivery, membership-rw]
      cite: "§7 MUST NOT self-assert its own membership, Channel membership; §13.9 Mediated reads; §8 Durable backstop; App. B"
      code: C120
      was: [C150, C151, C152, C160, C331, C572, C624, C628, C868]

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
    owners:
      write: [deprovisioner, provisioner]
      stream.msg-get: [delivery, provisioner, read-mediator]
      cite: "§9 item 5; §13.1 ACL rows; §13.9 Mediated reads; App. B"
      code: C121
      was: [C150, C151, C152, C159, C331, C572, C624, C630, C869]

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
    owners:
      write: [delivery]
      stream.info: [agent]
      stream.msg-get: [agent, delivery]
      cite: "App. B DLVKV, Agent"
      code: C125
      was: [C150, C151, C152, C331, C572, C624, C626, C633, C870]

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
    owners:
      write: [supervisor]
      stream.msg-get: [supervisor]
      cite: "App. B supervisor, supervisor (fixed here)"
      code: C126
      was: [C150, C151, C152, C331, C572, C624, C630, C634, C871]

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
    owners:
      write: [admission-mediator, commit, drain-applier, endpoint-serve, goal-writer, handle-writer, lifecycle-minter, record-writer,
              registration, retirement-executor, run-records, space-operator, supervisor]
      stream.info: [admission-mediator, auth-reader, lifecycle-minter, mapping-reader, records-scanner, retirement-executor]
      stream.msg-get: [admission-mediator, auth-reader, commit, goal-writer, lifecycle-minter, mapping-reader, record-writer,
                       registration, retirement-executor, run-records, timer-writer]
      consumer.ack: [read-mediator]
      consumer.create: [provisioner, records-scanner]
      consumer.delete: [deprovisioner, provisioner, records-scanner]
      consumer.info: [provisioner, read-mediator, records-scanner]
      consumer.next: [read-mediator, records-scanner]
      cite: "§13.9 default-denied kinds, Mediated reads, Obligation enumeration, Reader provisioning, Caller durable reads; §13.12 Shape
        is proved at bind"
      code: C272
      was: [C152, C281, C289, C297, C314, C331, C338, C581, C624, C631]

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
    owners:
      write: [auth, auth-barrier]
      stream.info: [auth, auth-reader, auth-scanner]
      stream.msg-get: [auth, auth-listener, auth-reader]
      consumer.create: [auth-scanner]
      consumer.delete: [auth-scanner]
      consumer.info: [auth-scanner]
      consumer.next: [auth-scanner]
      inspect: false                     # §13.12: the process that binds it verifies its configuration
      cite: "§13.12 auth, auth: no host profile holds any grant; §13.13; §13.9 Credential ledger, Auth-ledger enumeration; Choice 6"
      code: C273
      was: [C152, C280, C288, C296, C316, C331, C339, C582]

# Who may publish (write) and subscribe (read) on subjects that no store holds, or on a part of a store. Where they nest, all apply.
families:
  manager-replies:                       # a foreign credential cannot answer as the endpoint
    subjects: ["{P}.ep.reply.manager.>"]
    write: [supervisor]
    cite: "§13.9 Serve grants, Reply publish"
    code: C143

  delivery-replies:
    subjects: ["{P}.ep.reply.delivery.>"]
    write: [delivery, evictor, read-mediator]
    cite: "§13.9 Serve grants, Reply publish"
    code: C144

  any-target:                            # the operators' rail; C132 covers agents
    subjects: ["{P}.ep.one.*.*.any.>", "{P}.ep.all.*.*.any.>", "{P}.ep.inst.*.*.*.any.>", "{P}.epj.*.*.any.>"]
    write: [agent, control-caller-admin]
    cite: "§13.2 any"
    code: C219

  retire-lifecycle:                      # one literal target per credential
    subjects: ["{P}.ep.one.auth.retire-lifecycle.>"]
    write: [retirement-requester]
    cite: "§13.9 Retirement requester"
    code: C220

  session-rails:                         # no standing grant on a session
    subjects: ["{P}.eps.>"]
    write: [session-caller, session-serve]
    read: [session-caller, session-serve]
    cite: "§13.9 Session .in, .out"
    code: C226
    was: [C772]

  auth-replies:
    subjects: ["{P}.ep.reply.auth.>"]
    write: [auth-listener]
    cite: "§13.9 Reply publish, Auth endpoint rail"
    code: C230

  replies:                               # only a serve credential may answer
    subjects: ["{P}.ep.reply.>"]
    write: [endpoint-serve, supervisor, delivery, read-mediator, auth-listener, evictor]
    read: [agent, supervisor, control-caller-privileged, control-caller-admin, deployer, auth, retirement-requester, redeemed]
    cite: "§13.9 Reply publish, Reply subscribe; §13.2 Replies"
    code: C231
    was: [C822]

  decisions:
    subjects: ["{P}.epf.*.dec.>"]
    write: [canonicalizer, admission-mediator]
    cite: "§13.9 Canonical decisions, Acceptance obligation"
    code: C240

  quarantine:
    subjects: ["{P}.epf.*.quar.>"]
    write: [canonicalizer]
    cite: "§13.9 Canonical decisions"
    code: C241

  goal-binds:
    subjects: ["{P}.epf.*.goal.*.*.*.*.bind"]
    write: [canonicalizer, goal-writer]
    cite: "§13.4 goal-bind"
    code: C242

  results:
    subjects: ["{P}.epf.*.goal.*.*.*.*.result", "{P}.epf.*.eff.>"]
    write: [commit, goal-writer, drain-canceller]
    cite: "§13.9 Result facts, Drain effects canceller"
    code: C243

  work-terminals:
    subjects: ["{P}.epf.*.wrk.>"]
    write: [commit, goal-writer, retirement-executor]
    cite: "§13.9 Result facts, Retirement settlement"
    code: C244

  receipts:
    subjects: ["{P}.epf.*.receipt.>", "{P}.epf.*.cp.>"]
    write: [commit, goal-writer]
    cite: "§13.9 Result facts"
    code: C245

  fires:                                 # only the broker's scheduler stores a fire
    subjects: ["{P}.ept.*.*.*.*.fire"]
    write: []
    cite: "§13.2; §13.12 fires are the scheduler's alone"
    code: C254

  lifecycle-records:
    subjects: ["$KV.cotal_records_{space}.lifecycle.>", "$KV.cotal_records_{space}.uid.>", "$KV.cotal_records_{space}.frontier.>"]
    write: [lifecycle-minter]
    cite: "§13.9 Lifecycle mapping; §13.1"
    code: C260

  governance-records:
    subjects: ["$KV.cotal_records_{space}.govern.>", "$KV.cotal_records_{space}.policy.>"]
    write: [registration]
    cite: "§13.9 Governance head"
    code: C261

  obligation-records:
    subjects: ["$KV.cotal_records_{space}.oblig.>"]
    write: [admission-mediator]
    cite: "§13.9 Acceptance obligation"
    code: C262

  signer-records:
    subjects: ["$KV.cotal_records_{space}.signer.>"]
    write: [space-operator]
    cite: "§13.9 Writer table signer"
    code: C263

  handle-records:
    subjects: ["$KV.cotal_records_{space}.handle.>"]
    write: [handle-writer]
    cite: "§13.9 Writer table handle"
    code: C264

  service-records:
    subjects: ["$KV.cotal_records_{space}.svc.>"]
    write: [record-writer, registration, drain-applier]
    cite: "§13.9 Writer table svc, Record writer"
    code: C265

  goal-records:
    subjects: ["$KV.cotal_records_{space}.goal.>", "$KV.cotal_records_{space}.cp.>"]
    write: [record-writer, commit, goal-writer, drain-applier]
    cite: "§13.9 Writer table goal, cp"
    code: C266

  lease-records:
    subjects: ["$KV.cotal_records_{space}.lease.>"]
    write: [commit, goal-writer, retirement-executor, drain-applier]
    cite: "§13.9 Lease issue, Retirement settlement"
    code: C267

  commit-records:
    subjects: ["$KV.cotal_records_{space}.goaleff.>", "$KV.cotal_records_{space}.epname.>", "$KV.cotal_records_{space}.epmig.>"]
    write: [commit, goal-writer]
    cite: "§13.7 goaleff, epname, epmig"
    code: C268

  goal-index:
    subjects: ["$KV.cotal_records_{space}.goalidx.>"]
    write: [goal-writer]
    cite: "§13.7 goalidx"
    code: C269

  contract-index:
    subjects: ["$KV.cotal_records_{space}.contracts.>"]
    write: [endpoint-serve, supervisor]
    cite: "§13.9 Writer table contracts"
    code: C270

  run-keys:
    subjects: ["$KV.cotal_records_{space}.run.>", "$KV.cotal_records_{space}.answer.>", "$KV.cotal_records_{space}.notice.>",
               "$KV.cotal_records_{space}.migration.>"]
    write: [run-records]
    cite: "§14.6; §13.7 run, answer, notice, migration"
    code: C271

  plane-claim:
    subjects: ["$KV.cotal_auth_{space}.plane"]
    write: [auth-barrier]
    cite: "§13.13 The claim row"
    code: C274

  reload-creds:                          # agents are denied delivery's admin commands, whatever their capabilities
    subjects: ["{P}.ep.one.delivery.reload-creds.>", "{P}.ep.all.delivery.reload-creds.>", "{P}.ep.inst.delivery.*.reload-creds.>"]
    write: [supervisor]
    cite: "App. B supervisor, delivery"
    code: C405

  evict-principal:
    subjects: ["{P}.ep.one.delivery.evict-principal.>", "{P}.ep.all.delivery.evict-principal.>",
               "{P}.ep.inst.delivery.*.evict-principal.>"]
    write: [supervisor, auth]
    cite: "App. B supervisor, delivery; §13.1"
    code: C406

  liveness:
    subjects: ["{P}.ep.one.delivery.principal-liveness.>", "{P}.ep.one.delivery.plane-liveness.>",
               "{P}.ep.all.delivery.principal-liveness.>", "{P}.ep.all.delivery.plane-liveness.>",
               "{P}.ep.inst.delivery.*.principal-liveness.>", "{P}.ep.inst.delivery.*.plane-liveness.>"]
    write: [auth]
    cite: "App. B delivery; §13.13"
    code: C407

  live-channels:                         # only the membership feed may see what each connection subscribes to
    subjects: ["{P}.ep.one.delivery.live-channels.>", "{P}.ep.all.delivery.live-channels.>", "{P}.ep.inst.delivery.*.live-channels.>"]
    write: [supervisor]
    cite: "App. B delivery; §8 Derived channel-membership feed"
    code: C408

  system-subjects:
    subjects: ["$SYS.>"]
    write: [membership-observer, connection-evictor, doctor, claims-pusher, callout]
    read: [membership-observer, callout]
    cite: "§10 Auth callout; §13.12 operator assertion; App. B Scoped host profiles; §8 Derived channel-membership feed"
    code: C604
    was: [C605]

  requests:
    subjects: ["{P}.ep.one.>", "{P}.ep.all.>", "{P}.ep.inst.>"]
    write: [agent, redeemed, supervisor, control-caller-privileged, control-caller-admin, deployer, auth, retirement-requester]
    read: [endpoint-serve, supervisor, delivery, auth-listener, evictor]
    cite: "§13.9 Request publish, Serve grants; App. B Admin: never a rail"
    code: C823
    was: [C649]

  records-scan:                          # the scan's consumer name belongs to its scanner
    subjects: ["$JS.API.CONSUMER.INFO.{records}.cotal-records-scan", "$JS.API.CONSUMER.MSG.NEXT.{records}.cotal-records-scan",
               "$JS.API.CONSUMER.DELETE.{records}.cotal-records-scan", "$JS.API.CONSUMER.CREATE.{records}.cotal-records-scan.>"]
    write: [records-scanner, inspector]
    cite: "§13.9 Obligation enumeration"
    code: C767

  system-requests:
    subjects: ["$SYS.REQ.>"]
    write: [membership-observer, connection-evictor, doctor, claims-pusher]
    cite: "§9; App. B Scoped host profiles"
    code: C784

  system-answers:
    subjects: ["$SYS._INBOX.>", "$SYS.ACCOUNT.>", "$SYS.SERVER.>"]
    write: [callout]
    cite: "§10 Auth callout"
    code: C785

  manager-requests:
    subjects: ["{P}.ep.one.manager.>", "{P}.ep.all.manager.>", "{P}.ep.inst.manager.>"]
    write: [agent, redeemed, control-caller-privileged, control-caller-admin, deployer]
    read: [supervisor]
    cite: "App. B Scoped host profiles, supervisor; §13.9 Request publish, Serve subscribe"
    code: C824
    was: [C853]

  flow-control:
    subjects: ["$JS.FC.>"]
    write: [agent, observer, admin]
    cite: "App. B Agent, Observer and Admin pub.allow"
    code: C828

  delivery-requests:
    subjects: ["{P}.ep.one.delivery.>", "{P}.ep.all.delivery.>", "{P}.ep.inst.delivery.>"]
    read: [delivery, evictor]
    cite: "App. B delivery; §13.9 Serve subscribe"
    code: C854

  scratch-stream:
    subjects: ["$JS.API.STREAM.CREATE.DOCTOR_{space}", "$JS.API.STREAM.DELETE.DOCTOR_{space}", "{P}.doctor.>"]
    write: [schedule-probe]
    cite: "§13.12 timer scheduling (fixed here)"
    code: C856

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
