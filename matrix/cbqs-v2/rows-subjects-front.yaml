# The account front: holders ask the plug-in, by subjects that spell their grant. Nobody here has a JetStream request.
#
#   P.do.<access>.<method>[.<lane>[.<group>]]  a request
#   _INBOX_holder.<holder>.…                   its answer
#   P.live.<access>.<lane>                     the live feed that this holder asked for
#
# <access> is <stream>.<generation>.<holder>.<terms>. The token <terms> has the rest of the grant, so the plug-in knows the whole
# grant from tokens that the holder cannot choose. A method needs the same verbs as over the WebSocket.

# ---- records ----
- id: APPEND
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: append}}
  publish: "{P}.do.{access}.append.{l...}"
  cite: "§7 bit 0"
- id: REPLAY
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: replay}}
  publish: "{P}.do.{access}.read.{l...}"
  cite: "§7 bit 3; §11.3"
- id: REPLAY-ALL                  # all lanes of the grant
  profile: holder
  when: {verbs: {has: replay}}
  publish: "{P}.do.{access}.read.all"
  cite: "§7 bit 3; §11.3"
- id: WATCH
  profile: holder
  each: [verbs as v, lanes as l]
  when: {v: {in: [consume, replay]}}
  publish: "{P}.do.{access}.watch.{l...}"
  cite: "§11.2"
- id: WATCH-ALL
  profile: holder
  each: [verbs as v]
  when: {v: {in: [consume, replay]}}
  publish: "{P}.do.{access}.watch.all"
  cite: "§11.2"
- id: LIVE                        # the plug-in publishes here only what this grant may watch
  profile: holder
  each: [verbs as v]
  when: {v: {in: [consume, replay]}}
  subscribe: "{P}.live.{access}.>"
  residuals: [LIVE-COPIES]
  cite: "§11.2"
- id: GET-CHECKPOINT
  profile: holder
  each: [verbs as v]
  when: {v: {in: [consume, replay]}}
  publish: "{P}.do.{access}.get-checkpoint"
  cite: "§11.1"

# ---- leases and groups ----
- id: LEASE
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: consume}}
  publish: "{P}.do.{access}.lease.{l...}.{groups...}"
  cite: "§7 bit 1"
- id: ACKNOWLEDGE                 # only the plug-in knows the lane and the group of a lease
  profile: holder
  each: ["[ack, nack, extend, reject] as method"]
  when: {verbs: {has: acknowledge}}
  publish: "{P}.do.{access}.{method}"
  cite: "§7 bit 2"
- id: GET-GROUP
  profile: holder
  each: [verbs as v, lanes as l]
  when: {v: {in: [consume, group-admin]}}
  publish: "{P}.do.{access}.get-group.{l...}.{groups...}"
  cite: "§11.1"
- id: CREATE-GROUP
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: group-admin}, groups: any}
  publish: "{P}.do.{access}.create-group.{l...}"
  cite: "§7 bit 4"
- id: CHANGE-GROUP
  profile: holder
  each: [lanes as l, "[update-group, delete-group] as method"]
  when: {verbs: {has: group-admin}}
  publish: "{P}.do.{access}.{method}.{l...}.{groups...}"
  cite: "§7 bit 4"

# ---- lanes and settings ----
- id: CREATE-LANE
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: lane-admin}, l: any}
  publish: "{P}.do.{access}.create-lane"
  cite: "§7 bit 6"
- id: CLOSE-LANE
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: lane-admin}}
  publish: "{P}.do.{access}.close-lane.{l...}"
  cite: "§7 bit 6"
- id: LIST-LANES
  profile: holder
  each: [verbs as v]
  when: {v: {in: [consume, replay, lane-admin]}}
  publish: "{P}.do.{access}.list-lanes"
  cite: "§8"
- id: GET-SETTINGS
  profile: holder
  each: [verbs as v]
  when: {v: {in: [consume, replay, group-admin, lane-admin, stream-admin]}}
  publish: "{P}.do.{access}.get-settings"
  cite: "§11.1"
- id: SET-SETTINGS
  profile: holder
  when: {verbs: {has: stream-admin}}
  publish: "{P}.do.{access}.set-settings"
  cite: "§7 bit 7"

# ---- the plug-in ----
- id: SERVE                       # no queue group: a frozen writer in one would keep taking requests from its successor
  profile: plugin
  subscribe: "{P}.do.>"
  class: mediated
  cite: "§11.1"
- {id: ANSWER, profile: plugin, publish: "_INBOX_holder.>", class: mediated, cite: "§11.1"}
- {id: FEED, profile: plugin, publish: "{P}.live.>", class: mediated, cite: "§11.2"}
