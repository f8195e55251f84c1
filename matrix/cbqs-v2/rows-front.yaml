# The account front: holders ask the plug-in, by subjects that spell their grant. Nobody here has a JetStream request.

# ---- a holder: requests to the plug-in, answers below its own prefix, the live feed of its lanes. No JetStream API at all.

- id: ANSWERS                       # below P and not in _INBOX_…: the plug-in could not be granted every inbox
  profile: holder
  subscribe: "{P}.re.{holder}.>"
  cite: "§11.1"

- id: APPEND
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: append}}
  publish: "{P}.do.append.{stream}.{generation}.{holder}.{l...}"
  cite: "§7 bit 0"

- id: CONSUME
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: consume}}
  publish: "{P}.do.lease.{stream}.{generation}.{holder}.{l...}"
  cite: "§7 bit 1"

- id: LIVE
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: consume}}
  subscribe: "{P}.live.{stream}.{generation}.{l...}"
  residuals: [LIVE-VOLUME]
  cite: "§11.2 Cursor at Head"

- id: ACKNOWLEDGE
  profile: holder
  each: ["[ack, nack, extend, reject] as m"]
  when: {verbs: {has: acknowledge}}
  publish: "{P}.do.{m}.{stream}.{generation}.{holder}.0"     # the handle names the lease; the plug-in checks both scopes
  cite: "§7 bit 2"

- id: REPLAY
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: replay}}
  publish: "{P}.do.read.{stream}.{generation}.{holder}.{l...}"
  cite: "§7 bit 3"

- id: GROUP-ADMIN
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: group-admin}}
  publish: "{P}.do.group.{stream}.{generation}.{holder}.{l...}"
  cite: "§7 bit 4"

- id: LANE-ADMIN
  profile: holder
  each: [lanes as l]
  when: {verbs: {has: lane-admin}}
  publish: "{P}.do.lane.{stream}.{generation}.{holder}.{l...}"
  cite: "§7 bit 6"

- id: STREAM-ADMIN
  profile: holder
  when: {verbs: {has: stream-admin}}
  publish: "{P}.do.settings.{stream}.{generation}.{holder}.0"
  cite: "§7 bit 7"

# ---- the plug-in before the holders

- id: SERVE
  profile: plugin
  serve: {subject: "{P}.do.>", queue: cbqs}
  class: mediated
  cite: "§11.1"

- id: ANSWER
  profile: plugin
  publish: "{P}.re.>"
  class: mediated
  cite: "§11.1"

- id: FEED
  profile: plugin
  publish: "{P}.live.>"
  class: mediated
  cite: "§11.2"
