# Rows of the host profiles. None is issued to an agent; each has the verbs of its one function (Appendix B). STREAM.MSG.GET appears only
# where a trusted single-purpose principal must read its own writes (§13.9 read service).

# ---- provisioner: durables, by full literal tail ----
# INFO proves that an existing one has the declared configuration: a pull consumer with this filter and no delivery subject.
- id: PROV-FANOUT
  profile: provisioner
  consume:
    durable: fanout
    verbs: [create, info]
  class: mediated
  residuals: [CONSUMER-BODY, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "App. B provisioner; §8 Durable backstop (fixed here)"

- id: PROV-READER
  profile: provisioner
  consume:
    durable: reader
    verbs: [create, info]
  class: mediated
  residuals: [CONSUMER-BODY, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "App. B provisioner; §8 Durable backstop (fixed here)"

- id: PROV-DM-DURABLE
  profile: provisioner
  when:
    owner: present
    actor: present
    uid: present
  consume:
    durable: dmD
    verbs: [create, info]
  class: mediated
  residuals: [CONSUMER-BODY, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "App. B provisioner; §8 Durable consumers; §9 item 3"

- id: PROV-DLV-DURABLE
  profile: provisioner
  when:
    owner: present
    actor: present
    uid: present
  consume:
    durable: dlvD
    verbs: [create, info]
  class: mediated
  residuals: [CONSUMER-BODY, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "App. B provisioner; §8 Durable backstop; §9 item 3"

- id: PROV-SVC-DURABLE
  profile: provisioner
  when:
    role: present
  consume:
    durable: svcD
    verbs: [create, info]
  class: mediated
  residuals: [CONSUMER-BODY, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "App. B provisioner; §8 Durable consumers; §9 item 3"

# Reads the account's consumer limit, to detect a full stream before a lifecycle's first record is written.

- id: PROV-USAGE
  profile: provisioner
  account: space
  api: "INFO"
  class: mediated
  residuals: [REDIRECT-API, USAGE]
  cite: "App. B provisioner (fixed here)"

- id: PROV-USAGE-AUTHORITY
  profile: provisioner
  account: authority
  api: "INFO"
  class: mediated
  residuals: [REDIRECT-API, USAGE]
  cite: "App. B provisioner (fixed here)"

# ---- provisioner: initial and lifecycle records ----
- id: PROV-ACL-PUT
  profile: provisioner
  kv:
    bucket: acl
    put: ">"
  class: mediated
  residuals: [ACL-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "App. B provisioner; §13.1 ACL rows (fixed here)"

- id: PROV-CHANNELS-PUT
  profile: provisioner
  kv:
    bucket: channels
    put: ">"                             # =defaults, at space creation
  class: mediated
  residuals: [CHANNEL-CONFIG, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "App. B provisioner; §7 ChannelDefaults"

- id: PROV-ACL-GET
  profile: provisioner
  read:
    bucket: acl
    how: msg-get
    why: fencing                         # an absent row is created, a different one refused
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Read service (fixed here)"

- id: PROV-CHANNELS-GET
  profile: provisioner
  read:
    bucket: channels
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Read service; §7 ChannelDefaults (fixed here)"

# ---- deprovisioner: the exact names of one lifecycle; svc_ belongs to the role and stays ----
- id: DEPROV-DM-DURABLE
  profile: deprovisioner
  consume:
    durable: dmD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "App. B deprovisioner; §13.1 Cross-plane scoping"

- id: DEPROV-DLV-DURABLE
  profile: deprovisioner
  consume:
    durable: dlvD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "App. B deprovisioner; §13.1 Cross-plane scoping"

- id: DEPROV-ACL-PUT
  profile: deprovisioner
  kv:
    bucket: acl
    put: "{owner}-{actor}-{uid}"         # a delete is a put with the marker header
  class: mediated
  residuals: [KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "App. B deprovisioner; §13.1 Cross-plane scoping"

# ---- supervisor: serves manager ----
# The closed list of manager's commands: the reserved three (§13.6, §13.7) and the words of §13.6 and Appendix B.
- id: MANAGER-SERVE-ONE
  profile: supervisor
  each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]
  serve:
    subject: "{P}.ep.one.manager.{command}.>"
    queue: manager                       # never a plain subscribe: only the instance that the queue selects sees a nonce (§13.2)
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B supervisor; §13.9 Serve subscribe"

- id: MANAGER-SERVE-ALL
  profile: supervisor
  each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]
  subscribe: "{P}.ep.all.manager.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B supervisor; §13.9 Serve subscribe"

- id: MANAGER-SERVE-INST
  profile: supervisor
  each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]
  subscribe: "{P}.ep.inst.manager.{instance}.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B supervisor; §13.9 Serve subscribe"

- id: MANAGER-REPLY
  profile: supervisor
  publish: "{P}.ep.reply.manager.{instance}.{epoch}.*.*.*.*"
  class: direct
  residuals: [REPLY-ADDRESS]
  cite: "§13.2 Replies; §13.9 Reply publish"

# Untargeted: the principal to evict is an argument. Mode any would resolve it, but it may no longer be mapped (§13.2).
- id: DELIVERY-ADMIN
  profile: supervisor
  each: ["[describe, reload-creds, evict-principal, live-channels] as command"]
  publish: "{P}.ep.one.delivery.{command}.{cT}.*"
  class: direct
  residuals: [EVICT-CALL, REQUEST-UNTRUSTED]
  cite: "App. B supervisor, delivery; §13.9 Request publish"

- id: MANAGER-LEASE-PUT
  profile: supervisor
  kv:
    bucket: managerLease
    put: "lease"
  class: mediated
  residuals: [KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "App. B supervisor (fixed here)"

- id: MANAGER-LEASE-GET
  profile: supervisor
  read:
    bucket: managerLease
    how: msg-get
    why: cas-pinning                     # reads the revision that the renewal expects
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Read service (fixed here)"

# ---- delivery: serves delivery ----
- id: DELIVERY-SERVE-ONE
  profile: delivery
  each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
  serve:
    subject: "{P}.ep.one.delivery.{command}.>"
    queue: delivery
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B delivery; §13.9 Serve subscribe"

- id: DELIVERY-SERVE-ALL
  profile: delivery
  each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
  subscribe: "{P}.ep.all.delivery.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B delivery; §13.9 Serve subscribe"

- id: DELIVERY-SERVE-INST
  profile: delivery
  each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
  subscribe: "{P}.ep.inst.delivery.{instance}.{command}.>"
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B delivery; §13.9 Serve subscribe"

# These commands need the system credentials. A queue member without them would take requests that it cannot answer (design/cotal#eviction).
- id: EVICTOR-SERVE
  profile: evictor
  each: ["[evict-principal, principal-liveness, plane-liveness, live-channels] as command"]
  serve:
    subject: "{P}.ep.one.delivery.{command}.>"
    queue: delivery
  class: direct
  residuals: [INGRESS-EPOCH]
  cite: "App. B evictPrincipal; §13.13 (fixed here)"

- id: DELIVERY-REPLY
  profile: [delivery, evictor]
  publish: "{P}.ep.reply.delivery.{instance}.{epoch}.*.*.*.*"
  class: direct
  residuals: [REPLY-ADDRESS]
  cite: "§13.2 Replies; §13.9 Reply publish"

# ---- delivery: fan-out ----
- id: FANOUT-BIND
  profile: delivery
  consume:
    durable: fanout
    verbs: [info, next, ack]
  class: mediated
  residuals: [REDIRECT-STATUS, REDIRECT-API]
  cite: "App. B delivery; §8 Durable backstop (fixed here)"

- id: FANOUT-CHAT-INFO
  profile: delivery
  stream:                                # the CHAT frontier: a leave cursor is captured here (§7)
    stream: CHAT
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§7 leave cursor (fixed here)"

- id: FANOUT-WRITE
  profile: delivery
  publish: "{P}.dinbox.*.*.*"            # one entry per (sequence, recipient)
  class: mediated
  residuals: [HANDOFF-FORGE, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "App. B INBOX; §8 Durable backstop"

- id: FANOUT-CHANNELS-GET
  profile: delivery
  read:                                  # every path resolves the delivery class the same way (§7)
    bucket: channels
    how: msg-get
    why: fencing
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§7 effective delivery class; App. B delivery"

- id: FANOUT-PRESENCE-INFO
  profile: delivery
  stream:                                # lists the roster's keys; values are read by get, without a consumer
    bucket: presence
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§4 durable mention routing (fixed here)"

- id: FANOUT-PRESENCE-GET
  profile: delivery
  read:
    bucket: presence
    how: msg-get
    why: data
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§4 durable mention routing (fixed here)"

# ---- delivery: trusted reader and membership ----
- id: READER-BIND
  profile: delivery
  consume:
    durable: reader
    verbs: [info, next, ack]
  class: mediated
  residuals: [REDIRECT-STATUS, REDIRECT-API]
  cite: "App. B delivery; §9 item 5 (fixed here)"

- id: READER-HANDOFF
  profile: delivery
  publish: "{P}.dlv.*.*.*"
  class: mediated
  residuals: [HANDOFF-FORGE, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "App. B DLV; §8 Durable backstop"

- id: READER-DLV-INFO
  profile: delivery
  stream:                                # how many copies wait for each member
    stream: DLV
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§8 Durable backstop (fixed here)"

- id: READER-ACL-GET
  profile: delivery
  read:
    bucket: acl
    how: msg-get
    why: fencing                         # authorizes the handoff, so the leader must answer
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§9 item 5; §8 Durable backstop; App. B delivery"

- id: MEMBERS-PUT
  profile: delivery
  kv:
    bucket: members
    put: ">"
  class: mediated
  residuals: [HANDOFF-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§7 Channel membership; App. B delivery"

- id: MEMBERS-GET
  profile: delivery
  read:
    bucket: members
    how: msg-get
    why: fencing                         # join and leave cursors authorize the handoff
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§7 Channel membership; §8 Durable backstop"

- id: MEMBERS-INFO
  profile: delivery
  stream:                                # lists the keys after a restart, without a consumer
    bucket: members
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§7 Channel membership (fixed here)"

- id: DELIVERY-LEASE-PUT
  profile: delivery
  kv:
    bucket: deliveryLease
    put: "lease"
  class: mediated
  residuals: [KV-BLIND, REDIRECT-ACK, HEADER-ORACLE]
  cite: "App. B DLVKV (fixed here)"

- id: DELIVERY-LEASE-GET
  profile: delivery
  read:
    bucket: deliveryLease
    how: msg-get
    why: cas-pinning
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Read service (fixed here)"

# ---- membership-rw: the derived feed ----
- id: FEED-MEMBERS-INFO
  profile: membership-rw
  stream:
    bucket: members
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§8 Derived channel-membership feed; App. B membership-rw"

- id: FEED-MEMBERS-GET
  profile: membership-rw
  read:
    bucket: members
    how: msg-get
    why: data
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§8 Derived channel-membership feed; App. B membership-rw"

- id: FEED-INFO
  profile: membership-rw
  stream:                                # finds its own stale rows
    bucket: membership
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§8 Derived channel-membership feed (fixed here)"

- id: FEED-PUT
  profile: membership-rw
  kv:
    bucket: membership
    put: ">"
  class: mediated
  residuals: [DISPLAY-FORGE, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "§8 Derived channel-membership feed; App. B membership-rw"

# ---- purger ----
- id: PURGE-CHAT
  profile: purger
  stream:
    stream: CHAT
    verbs: [purge]
  class: mediated
  residuals: [PURGE-BODY, REDIRECT-API]
  cite: "App. B Scoped host profiles; §9"

- id: PURGE-DM
  profile: purger
  stream:
    stream: DM
    verbs: [purge]
  class: mediated
  residuals: [PURGE-BODY, REDIRECT-API]
  cite: "App. B Scoped host profiles; §9"

# ---- channel-writer ----
- id: CHANNEL-PUT
  profile: channel-writer
  kv:
    bucket: channels
    put: ">"
  class: mediated
  residuals: [CHANNEL-CONFIG, KV-BLIND, EXHAUST, REDIRECT-ACK, HEADER-ORACLE, JUNK-TOKEN]
  cite: "App. B Scoped host profiles; §7"

- id: CHANNEL-GET
  profile: channel-writer
  read:
    bucket: channels
    how: msg-get
    why: cas-pinning
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "App. B Scoped host profiles; §7"

- id: CHANNEL-INFO
  profile: channel-writer
  stream:
    bucket: channels
    verbs: [info]
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "App. B Scoped host profiles; §7"

# ---- callers of manager ----
# A tier is a set of rows: the right to publish a request is the authority for it. Every call begins with describe (§13.7).
- id: CALL-MANAGER-READ
  profile: [control-caller-privileged, control-caller-admin, deployer]
  each: ["[describe, list] as command"]
  publish: "{P}.ep.one.manager.{command}.{cT}.*"
  class: direct
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Scoped host profiles; §13.9 Request publish"

- id: CALL-MANAGER-SPAWN
  profile: [control-caller-privileged, deployer]
  publish: "{P}.ep.one.manager.spawn.{cT}.*"     # untargeted: no mapping exists yet for a target to resolve to
  class: direct
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Scoped host profiles; §13.9 Request publish"

- id: CALL-MANAGER-OWNER
  profile: deployer
  each: ["[stop, despawn] as command"]
  publish: "{P}.ep.one.manager.{command}.owner.{owner}.{cT}.*"
  class: direct
  residuals: [REQUEST-UNTRUSTED]
  cite: "App. B Scoped host profiles; §13.2 owner"

- id: CALL-MANAGER-ANY
  profile: control-caller-admin
  each: ["[stop, despawn, attach] as command"]
  publish: "{P}.ep.one.manager.{command}.any.*.{cT}.*"
  class: direct
  residuals: [TARGET-ANY, REQUEST-UNTRUSTED]
  cite: "App. B Scoped host profiles; §13.2 any"
