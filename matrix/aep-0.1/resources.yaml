defaults:
  streams:
    storage: file
    discard: old
    duplicate_window: 100ms       # the server's minimum: a redelivery must be stored, and a forged message id must not suppress an event
    deny_delete: true
    deny_purge: true

streams:
  EVENTS:
    name: "AEP_{space}"
    subjects: ["{P}.ev.>"]
    max_age: 7d
    max_bytes: 8GiB
    max_msg_size: 1MiB
    update: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, allow_rollup_hdrs,
              allow_msg_ttl, allow_msg_schedules, allow_atomic]
    cite: "§5"
    owners:
      write: [controller, emitter, relay]
      subscribe: [consumer, controller, emitter]
      stream.info: [relay]
      stream.msg-get: [relay]
      consumer.create: [consumer, controller, relay]
      consumer.delete: [consumer, controller, relay]
      consumer.info: [consumer, controller, relay]
      consumer.use: [consumer, controller, relay]
      cite: "§7"
      code: E016
  FIRSTS:                         # which party used a source first, and which relay calls a webhook
    name: "AEP_FIRSTS_{space}"
    account: ledger
    subjects: ["{P}.first.*"]
    max_age: 30d
    max_msgs: 1000000
    max_msgs_per_subject: 1
    max_msg_size: 4KiB
    update: true
    protect: [subjects, mirror, sources, republish, subject_transform, deny_delete, deny_purge, allow_direct, allow_rollup_hdrs,
              allow_msg_ttl, allow_msg_schedules, allow_atomic]
    cite: "§8.2"
    owners:
      write: [relay]
      stream.msg-get: [relay]
      cite: "§8.1"
      code: E1043
      was: [E021]

buckets:
  logins:                         # the rows that a logins file requires under must
    account: ledger
    allow_direct: false           # so that every client reads from the leader
    allow_rollup_hdrs: false
    update: true
    cite: "§8.1"
    owners:
      write: [login-writer]
      stream.info: [login-reader, login-writer]
      stream.msg-get: [login-reader, login-writer]
      cite: "§8.1"
      code: E022
      was: [E021]

# Who may publish (write) and subscribe (read) on subjects that no store holds, or on a part of a store. Where they nest, all apply.
families:
  relayed:
    subjects: ["{P}.ev.redacted-cut.>", "{P}.ev.full-cut.>", "{P}.who", "{P}.first.>"]
    write: [relay]
    cite: "§6.4"
    code: E002

  space-subjects:
    subjects: ["{P}.>"]
    write: [emitter, controller, relay]
    read: [emitter, consumer, controller, relay]
    cite: "§8.1"
    code: E015
    was: [E014]

  administration:
    subjects: ["$SYS.>", "$JS.API.INFO", "$JS.API.STREAM.LIST", "$JS.API.STREAM.NAMES"]
    write: [login-admin, cotalctl-pusher, cotalctl-doctor, cotalctl-provisioner]
    cite: "§8.1"
    code: E018

consumers:
  cutRedacted:                    # all relays share these two, so only one relay makes each cut copy
    name: cut_redacted
    stream: EVENTS
    filter: "{P}.ev.redacted.>"
    standing: true
    ack: explicit
    ack_wait: 10s
    cite: "§6.4"
  cutFull:
    name: cut_full
    stream: EVENTS
    filter: "{P}.ev.full.>"
    standing: true
    ack: explicit
    ack_wait: 10s
    cite: "§6.4"
  history:                        # created by its reader, one for each level of a view
    name: "h_{party}_{v.name}_{level}"
    stream: EVENTS
    ack: explicit
    unique: "neither the name of a view nor a level has a '_'"
    cite: "§7"
