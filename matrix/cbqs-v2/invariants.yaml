# Rules for the stores and their users: codes Q001 to Q049. The rules for holders are in invariants-front.yaml.

# ---- who writes and reads ----
- code: Q004
  kind: never
  title: no subscription overhears what is stored
  severity: error
  direction: subscribe
  families: ["{P}.log.>", "{P}.state.>", "{P}.writer", "$KV.>", "$JS.>"]
  cite: "§7"

- code: Q005
  kind: verb-holders
  title: only the plug-in and provisioning use the stores
  severity: error
  verb: any
  by: [plugin, cotalctl-provisioner, cotalctl-inspector]
  cite: "§7"

- code: Q006
  kind: no-deputy
  title: only the plug-in and provisioning can redirect a reply into the stores
  severity: error
  on: [LOG, meta]
  by: [plugin, cotalctl-provisioner, cotalctl-inspector]
  cite: "§10"

# ---- the plug-in ----
- code: Q010
  kind: confined
  title: the plug-in answers holders, and appends to, reads and purges its stores
  severity: error
  profiles: [plugin]
  within:
    - "_INBOX_holder.>"
    - "{P}.live.>"
    - "{P}.log.>"
    - "{P}.state.>"
    - "{P}.writer"
    - "{P}.ping"
    - "_INBOX_plugin.>"
    - "$KV.{meta.bucket}.snapshot.*"
    - {verbs: [stream.info, stream.msg-get, stream.direct-get, stream.purge], on: [LOG]}
    - {verbs: [stream.info, stream.msg-get], on: [meta]}
    - "$JS.API.DIRECT.GET.{meta}"
    - "$JS.API.DIRECT.GET.{meta}.$KV.{meta.bucket}.>"
  cite: "§10"

- code: Q011
  kind: confined
  title: the plug-in hears requests, pings and its own answers
  severity: error
  profiles: [plugin]
  direction: subscribe
  within: ["{P}.do.>", "{P}.ping", "_INBOX_plugin.{connId}.>"]
  cite: "§10"

# ---- cotalctl's own profiles ----
- code: Q020
  kind: confined
  title: the provisioner only creates and updates the two stores, and writes their format
  severity: error
  profiles: [cotalctl-provisioner]
  within:
    - {verbs: [account.info, stream.list, stream.names]}
    - {verbs: [stream.create, stream.info, stream.update], on: [LOG, meta]}
    - {verbs: [stream.msg-get], on: [meta]}
    - "$KV.{meta.bucket}.cbqs/store-format"
  cite: "§18"

- code: Q021
  kind: confined
  title: the inspector only reads the state of the stores
  severity: error
  profiles: [cotalctl-inspector]
  within: [{verbs: [stream.info, consumer.list], on: [LOG, meta]}]
  cite: "§17"

- code: Q022
  kind: confined
  title: the pusher only reads and updates accounts
  severity: error
  profiles: [cotalctl-pusher]
  within: ["$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"]
  cite: "§17"

- code: Q023
  kind: confined
  title: the doctor only reads
  severity: error
  profiles: [cotalctl-doctor]
  within:
    - {family: "$SYS.REQ.SERVER.PING.{what}", each: ["[VARZ, JSZ, ROUTEZ, GATEWAYZ, LEAFZ, ACCOUNTZ, CONNZ, STATSZ, HEALTHZ] as what"]}
    - "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"
    - "$SYS.REQ.USER.INFO"
  cite: "§17"

- {code: Q024, kind: confined, title: the probe publishes nothing, severity: error, profiles: [cotalctl-probe], within: [], cite: "§17"}

- code: Q025
  kind: confined
  title: cotalctl's own profiles hear only their own answers
  severity: error
  profiles: [cotalctl-provisioner, cotalctl-inspector, cotalctl-probe, cotalctl-pusher, cotalctl-doctor]
  direction: subscribe
  within: ["_INBOX_{connId}.>"]
  cite: "§17"

# ---- accounts and stores ----
- code: Q030
  kind: placement
  title: the stores, and the pings of writers, are in the account store
  severity: error
  on: [LOG, meta]
  family: "{P}.ping"
  account: store
  cite: "§2"

- code: Q031
  kind: placement
  title: holders, and the probe, are in the account front
  severity: error
  profiles: [holder, cotalctl-probe]
  account: front
  cite: "§7"

- code: Q032
  kind: placement
  title: system requests come only from the system account
  severity: error
  profiles: [cotalctl-pusher, cotalctl-doctor]
  account: system
  cite: "§17"

- code: Q033
  kind: placement
  title: the plug-in and provisioning stay out of the system account
  severity: error
  profiles: [plugin, cotalctl-provisioner, cotalctl-inspector]
  account: [front, store]
  cite: "§17"

- code: Q034
  kind: placement
  title: instances answer each other only in the account store
  severity: error
  family: "_INBOX_plugin.>"
  direction: publish
  account: store
  cite: "§10"

- code: Q040
  kind: setting
  title: what is acknowledged is on the disk, and is neither deleted, replaced nor copied elsewhere
  severity: error
  on: [LOG, meta]
  settings:
    {sync: always, storage: file, persist_mode: default, retention: limits, discard: new, max_age: 0s, deny_delete: true,
     allow_rollup_hdrs: false, allow_msg_ttl: false, allow_msg_schedules: false, mirror: none, sources: none, republish: none,
     subject_transform: none}
  protect: [subjects, storage, persist_mode, retention, discard, max_age, deny_delete, allow_rollup_hdrs, allow_msg_ttl,
            allow_msg_schedules, mirror, sources, republish, subject_transform]
  cite: "§10"

- code: Q041
  kind: setting
  title: one log holds records, receipts and states, and commits a batch whole
  severity: error
  on: [LOG]
  settings: {subjects: ["{P}.log.>", "{P}.state.>", "{P}.writer"], allow_atomic: true, max_msgs_per_subject: -1}
  protect: [allow_atomic, max_msgs_per_subject]
  cite: "§10"

- code: Q042
  kind: setting
  title: the bucket stores only its keys, and cannot be purged
  severity: error
  on: [meta]
  settings: {subjects: none, deny_purge: true}
  protect: [deny_purge]
  cite: "§18"
