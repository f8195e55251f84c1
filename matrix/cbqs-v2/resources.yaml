# The state that outlives the plug-in. Sessions, credit and rates end with their connection.

streams:
  LOG:                            # records, receipts and delivery state together, so that one expected sequence fences all of them
    name: "LOG_{space}"
    account: store
    subjects: ["{P}.log.>", "{P}.state.>", "{P}.writer"]
    sync: always
    discard: new                  # a full disk refuses new records and drops no old ones
    duplicate_window: 100ms       # the server's minimum; no message has an id
    allow_atomic: true            # a large commit is one batch
    allow_direct: true
    deny_delete: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, persist_mode, retention, discard, deny_delete,
              allow_atomic, allow_rollup_hdrs, allow_msg_ttl, allow_msg_schedules, max_age, max_msgs_per_subject]
    update: true
    cite: "§10"
    owners:
      write: [plugin]
      stream.direct-get: [plugin]
      stream.info: [plugin]
      stream.msg-get: [plugin]
      stream.purge: [plugin]
      cite: "§10"
      code: Q1043
      was: [Q001]

buckets:
  meta:                           # the format of the store, and the last snapshot of each stream
    name: "meta_{space}"
    account: store
    sync: always
    allow_rollup_hdrs: false
    deny_purge: true
    protect: [subjects, mirror, sources, republish, subject_transform, storage, persist_mode, retention, discard, deny_delete,
              deny_purge, allow_rollup_hdrs, allow_msg_ttl, allow_msg_schedules, max_age]
    update: true
    initial: {"cbqs/store-format": 2}
    cite: "§18"
    owners:
      write: [plugin]
      stream.direct-get: [plugin]
      stream.info: [plugin]
      stream.msg-get: [plugin]
      code: Q1044

# Who may publish (write) and subscribe (read) on subjects that no store holds, or on a part of a store. Where they nest, all apply.
families:
  plugin-writes:
    subjects: ["{P}.ping", "_INBOX_plugin.>", "$KV.{meta.bucket}.snapshot.>"]
    write: [plugin]
    cite: "§10"
    code: Q001

  store-format:
    subjects: ["$KV.{meta.bucket}.cbqs/store-format"]
    write: [cotalctl-provisioner]
    cite: "§18"
    code: Q002

  plugin-reads:
    subjects: ["{P}.ping", "_INBOX_plugin.>"]
    read: [plugin]
    cite: "§10"
    code: Q003

  administration:
    subjects: ["$SYS.>", "$JS.API.INFO", "$JS.API.STREAM.LIST", "$JS.API.STREAM.NAMES"]
    write: [cotalctl-pusher, cotalctl-doctor, cotalctl-provisioner]
    cite: "§17"
    code: Q007

  requests:
    subjects: ["{P}.do.>"]
    write: [holder]
    read: [plugin]
    cite: "§7"
    code: Q054
    was: [Q055]

  answers:
    subjects: ["_INBOX_holder.>", "{P}.live.>"]
    write: [plugin]
    read: [holder]
    cite: "§11.1"
    code: Q056
    was: [Q057]
