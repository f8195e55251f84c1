# Rows of mediated reads, and of the durables that provisioning creates for the control surface (§13.9 Mediated reads, Reader/pool/effects
# consumer provisioning). Each reader durable belongs to one lifecycle, by literal name. Callers have none of these rows.

# ---- read mediator ----
- id: READER-REPLY
  profile: read-mediator
  publish: "{P}.ep.reply.{endpoint}.{instance}.{epoch}.*.*.*.*"
  class: direct
  residuals: [REPLY-ADDRESS, READER-ALL]
  cite: "§13.9 Mediated reads, Reply publish"

- id: READER-DEC-BIND
  profile: read-mediator
  each: [callers as c, "['{c.owner}'] as owner", "['{c.actor}'] as actor", "['{c.uid}'] as uid", c.readers as r]
  when:
    r: dec
  consume:
    durable: decD
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-ALL, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Caller durable reads"

- id: READER-GOAL-BIND
  profile: read-mediator
  each: [callers as c, "['{c.owner}'] as owner", "['{c.actor}'] as actor", "['{c.uid}'] as uid", c.readers as r]
  when:
    r: goal
  consume:
    durable: goalD
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-ALL, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Caller durable reads"

- id: READER-EVE-BIND
  profile: read-mediator
  each: [callers as c, "['{c.uid}'] as uid", c.readers as r]
  when:
    r: events
  consume:
    durable: eveD
    filter: "{P}.epe.{r.endpoint}.*.*.ev.{r.topic}"
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-ALL, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Caller durable reads"

- id: READER-PROGRESS-BIND
  profile: read-mediator
  each: [callers as c, "['{c.uid}'] as uid", c.readers as r]
  when:
    r: progress
  consume:
    durable: eveD
    filter: "{P}.epe.{r.endpoint}.*.*.goal.{c.owner}.{c.actor}.{c.uid}.>"
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-ALL, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Caller durable reads"

- id: READER-REC-BIND
  profile: read-mediator
  each: [callers as c, "['{c.uid}'] as uid", c.readers as r]
  when:
    r: record
    r.subtree: present
  consume:
    durable: recD
    filter: "$KV.{records.bucket}.{r.subtree}"
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-ALL, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Caller durable reads"

# The mediator does for a mediated caller what an agent with direct reads does itself (App. B).

- id: READER-HISTORY
  profile: read-mediator
  each: [callers as c, "['{c.owner}'] as owner", "['{c.actor}'] as actor", "['{c.uid}'] as uid", c.allowSubscribe as channel]
  when:
    c.messages: true
  consume:
    durable: chatHistD
    filter: "{P}.chat.*.*.{channel}"
    verbs: [create, info, next, delete]
  class: mediated
  residuals: [READER-MESSAGES, EXHAUST, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 item 4"

- id: READER-DM-BIND
  profile: read-mediator
  each: [callers as c, "['{c.owner}'] as owner", "['{c.actor}'] as actor", "['{c.uid}'] as uid"]
  when:
    c.messages: true
  consume:
    durable: dmD
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-MESSAGES, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 item 3"

- id: READER-DLV-BIND
  profile: read-mediator
  each: [callers as c, "['{c.owner}'] as owner", "['{c.actor}'] as actor", "['{c.uid}'] as uid"]
  when:
    c.messages: true
  consume:
    durable: dlvD
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-MESSAGES, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 items 3 and 5"

- id: READER-TASK-BIND
  profile: read-mediator
  each: [callers as c]
  when:
    c.messages: true
    c.role: present
  consume:
    stream: TASK
    name: "svc_{c.role}"                 # svcD
    filter: "{P}.svc.{c.role}.>"
    verbs: [info, next, ack]
  class: mediated
  residuals: [READER-MESSAGES, ROLE-SHARED, REDIRECT-STATUS, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 item 3"

# These rows are the same for every caller, so the mediator has them even without callers.

- id: READER-INFO
  profile: read-mediator
  each: ["[CHAT, presence, channels] as s"]
  api: "STREAM.INFO.{s.name}"            # the join watermark, and the keys of the roster and of the registry
  class: mediated
  residuals: [META, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 metadata bound"

- id: READER-PRESENCE-GET
  profile: read-mediator
  read:
    bucket: presence
    how: msg-get
    why: data
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads; §6"

- id: READER-FACTS-GET
  profile: read-mediator
  read:                                  # a durable cannot look up a name
    stream: EPF
    how: msg-get
    why: data
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads"

- id: READER-CHANNELS-GET
  profile: read-mediator
  read:
    bucket: channels
    how: msg-get
    why: data
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads; §7"

- id: READER-CALLER-ACL-GET
  profile: read-mediator
  read:
    bucket: acl
    how: msg-get
    why: fencing                         # authorizes each read, so the leader must answer
  class: mediated
  residuals: [BODY-READ, REDIRECT-API]
  cite: "§13.9 Mediated reads; §9 item 5"

# ---- provisioner: create, verify, delete. Full literal names and filters ----
- id: PROV-DEC
  profile: provisioner
  each: [readers as r]
  when:
    owner: present
    actor: present
    uid: present
    r: dec
  consume:
    durable: decD
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-GOAL
  profile: provisioner
  each: [readers as r]
  when:
    owner: present
    actor: present
    uid: present
    r: goal
  consume:
    durable: goalD
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-EVE
  profile: provisioner
  each: [readers as r]
  when:
    uid: present
    r: events
  consume:
    durable: eveD
    filter: "{P}.epe.{r.endpoint}.*.*.ev.{r.topic}"
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-PROGRESS
  profile: provisioner
  each: [readers as r]
  when:
    owner: present
    actor: present
    uid: present
    r: progress
  consume:
    durable: eveD
    filter: "{P}.epe.{r.endpoint}.*.*.goal.{owner}.{actor}.{uid}.>"
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-REC                           # the subtree's type is the allow-list: readable kinds only, no authoritative kind
  profile: provisioner
  each: [readers as r]
  when:
    uid: present
    r: record
    r.subtree: present
  consume:
    durable: recD
    filter: "$KV.{records.bucket}.{r.subtree}"
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-EFFECTS
  profile: provisioner
  when:
    endpoint: present
  consume:
    durable: effD
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-POOL
  profile: provisioner
  each: [pools as pool]
  when:
    endpoint: present
  consume:
    durable: poolD
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning"

- id: PROV-FIRE
  profile: provisioner
  when:
    endpoint: present
    instance: present
  consume:
    durable: fireD
    verbs: [create, info, delete]
  class: mediated
  residuals: [CONSUMER-BODY, READER-DELETE, EXHAUST, REDIRECT-STORED, META, REDIRECT-API]
  cite: "§13.9 Timer fire consume; §13.12 (fixed here)"

# ---- deprovisioner: the reader durables of its one lifecycle ----
- id: DEPROV-DEC
  profile: deprovisioner
  each: [readers as r]
  when:
    r: dec
  consume:
    durable: decD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning; §13.1 Cross-plane scoping"

- id: DEPROV-GOAL
  profile: deprovisioner
  each: [readers as r]
  when:
    r: goal
  consume:
    durable: goalD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning; §13.1 Cross-plane scoping"

- id: DEPROV-EVE
  profile: deprovisioner
  each: [readers as r]
  when:
    r:
      in: [events, progress]
  consume:
    durable: eveD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning; §13.1 Cross-plane scoping"

- id: DEPROV-REC
  profile: deprovisioner
  each: [readers as r]
  when:
    r: record
  consume:
    durable: recD
    verbs: [delete]
  class: mediated
  residuals: [REDIRECT-API]
  cite: "§13.9 Reader/pool/effects consumer provisioning; §13.1 Cross-plane scoping"
