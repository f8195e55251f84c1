# The plug-in in the account store. Its rows in the account front are in rows-subjects-front.yaml.

# ---- the log ----
- id: COMMIT
  profile: plugin
  account: store
  each: ["['log.>', 'state.>', writer] as tail"]
  publish: "{P}.{tail}"
  class: mediated
  residuals: [PLUGIN-BATCH]
  cite: "§10"
- id: READ                        # in batches from a given sequence, so a cursor needs no consumer
  profile: plugin
  stream: {stream: LOG, verbs: [direct-get]}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§11.3"
- id: READ-LAST                   # served by the leader
  profile: plugin
  read: {stream: LOG, how: msg-get, why: fencing}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§10"
- id: TRIM
  profile: plugin
  stream: {stream: LOG, verbs: [info, purge]}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§12"

# ---- writer and standbys ----
- {id: PING, profile: plugin, account: store, publish: "{P}.ping", class: mediated, cite: "§10"}
- {id: HEAR-PING, profile: plugin, account: store, subscribe: "{P}.ping", class: mediated, cite: "§10"}
- {id: ANSWER-PING, profile: plugin, account: store, publish: "_INBOX_plugin.>", class: mediated, residuals: [PLUGIN-PINGS], cite: "§10"}

# ---- the marker and the snapshots ----
- id: META-INFO
  profile: plugin
  stream: {bucket: meta, verbs: [info, direct-get]}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§18"
- id: META-GET
  profile: plugin
  kv: {bucket: meta, get: ">"}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§3"
- id: META-READ                   # served by the leader
  profile: plugin
  read: {bucket: meta, how: msg-get, why: fencing}
  class: mediated
  residuals: [PLUGIN-READS]
  cite: "§18"
- {id: SNAPSHOT-PUT, profile: plugin, kv: {bucket: meta, put: "snapshot.*"}, class: mediated, cite: "§3"}
