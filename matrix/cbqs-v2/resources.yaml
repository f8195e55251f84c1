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
