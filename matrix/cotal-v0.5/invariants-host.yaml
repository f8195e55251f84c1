# The exact publish and subscribe permissions of each host profile: the verbs of its one function (Appendix B), on the resources that the
# function needs. A service's own tokens and the names of one lifecycle are pinned.

# ---- profiles that subscribe only to their inbox ----
- code: C840
  kind: confined
  title: a host duty hears its inbox
  severity: error
  direction: subscribe
  profiles: [provisioner, deprovisioner, purger, teardown, channel-writer, inspector, replica-scaler, schedule-probe, membership-rw,
             read-mediator, storage-notifier]
  within: ["_INBOX_{connId}.>"]
  cite: "App. B Scoped host profiles; §9 item 1"

# ---- provisioner, deprovisioner ----
- code: C841
  kind: confined
  title: a provisioner creates and verifies what is named, and the durables of its target
  severity: error
  profiles: [provisioner]
  within:
    - "$JS.API.INFO"
    - "$JS.API.CONSUMER.CREATE.{CHAT}.fanout.{P}.chat.>"
    - "$JS.API.CONSUMER.INFO.{CHAT}.fanout"
    - "$JS.API.CONSUMER.CREATE.{INBOX}.reader.{P}.dinbox.>"
    - "$JS.API.CONSUMER.INFO.{INBOX}.reader"
    - "$JS.API.CONSUMER.CREATE.{DM}.dm_{owner}-{actor}-{uid}.{P}.inst.{owner}.{actor}.>"
    - "$JS.API.CONSUMER.INFO.{DM}.dm_{owner}-{actor}-{uid}"
    - "$JS.API.CONSUMER.CREATE.{DLV}.dlv_{owner}-{actor}-{uid}.{P}.dlv.{owner}.{actor}.{uid}"
    - "$JS.API.CONSUMER.INFO.{DLV}.dlv_{owner}-{actor}-{uid}"
    - "$JS.API.CONSUMER.CREATE.{TASK}.svc_{role}.{P}.svc.{role}.>"
    - "$JS.API.CONSUMER.INFO.{TASK}.svc_{role}"
    - "$JS.API.CONSUMER.CREATE.{EPF}.eff_{endpoint}.{P}.epf.{endpoint}.dec.>"
    - {family: "$JS.API.CONSUMER.{verb}.{EPF}.eff_{endpoint}", each: ["[INFO, DELETE] as verb"], when: {endpoint: present}}
    - family: "$JS.API.CONSUMER.CREATE.{EPW}.pool_{endpoint}_{pool}.{P}.epw.{endpoint}.{pool}.>"
      each: [pools as pool]
      when: {endpoint: present}
    - family: "$JS.API.CONSUMER.{verb}.{EPW}.pool_{endpoint}_{pool}"
      each: [pools as pool, "[INFO, DELETE] as verb"]
      when: {endpoint: present}
    - "$JS.API.CONSUMER.CREATE.{EPT}.fire_{instance}-{endpoint}.{P}.ept.{endpoint}.{instance}.*.*.fire"
    - family: "$JS.API.CONSUMER.{verb}.{EPT}.fire_{instance}-{endpoint}"
      each: ["[INFO, DELETE] as verb"]
      when: {endpoint: present, instance: present}
    - family: "$JS.API.CONSUMER.CREATE.{EPF}.dec_{uid}-{r.endpoint}.{P}.epf.{r.endpoint}.dec.{owner}.{actor}.{uid}.>"
      each: [readers as r]
      when: {r: dec, uid: present}
    - family: "$JS.API.CONSUMER.{verb}.{EPF}.dec_{uid}-{r.endpoint}"
      each: [readers as r, "[INFO, DELETE] as verb"]
      when: {r: dec, uid: present}
    - family: "$JS.API.CONSUMER.CREATE.{EPF}.goal_{uid}-{r.endpoint}.{P}.epf.{r.endpoint}.goal.{owner}.{actor}.{uid}.>"
      each: [readers as r]
      when: {r: goal, uid: present}
    - family: "$JS.API.CONSUMER.{verb}.{EPF}.goal_{uid}-{r.endpoint}"
      each: [readers as r, "[INFO, DELETE] as verb"]
      when: {r: goal, uid: present}
    - family: "$JS.API.CONSUMER.CREATE.{EPE}.eve_{uid}-{r.endpoint}-{r.gid}-{r.n}.{P}.epe.{r.endpoint}.*.*.ev.{r.topic}"
      each: [readers as r]
      when: {r: events, uid: present}
    - family: "$JS.API.CONSUMER.CREATE.{EPE}.eve_{uid}-{r.endpoint}-{r.gid}-{r.n}.{P}.epe.{r.endpoint}.*.*.goal.{owner}.{actor}.{uid}.>"
      each: [readers as r]
      when: {r: progress, uid: present}
    - family: "$JS.API.CONSUMER.{verb}.{EPE}.eve_{uid}-{r.endpoint}-{r.gid}-{r.n}"
      each: [readers as r, "[INFO, DELETE] as verb"]
      when: {r: {in: [events, progress]}, uid: present}
    - family: "$JS.API.CONSUMER.CREATE.{records}.rec_{uid}-{r.gid}-{r.n}.$KV.{records.bucket}.{r.subtree}"
      each: [readers as r]
      when: {r: record, r.subtree: present, uid: present}
    - family: "$JS.API.CONSUMER.{verb}.{records}.rec_{uid}-{r.gid}-{r.n}"
      each: [readers as r, "[INFO, DELETE] as verb"]
      when: {r: record, uid: present}
    - {family: "$JS.API.STREAM.MSG.GET.{s.name}", each: ["[acl, channels] as s"]}
    - "$KV.{acl.bucket}.>"
    - "$KV.{channels.bucket}.>"
  was: [C787]
  cite: "App. B provisioner; §13.9 Reader/pool/effects consumer provisioning, Read service; §13.12"

- code: C842
  kind: confined
  title: a deprovisioner removes the durables and the ACL row of one lifecycle
  severity: error
  profiles: [deprovisioner]
  within:
    - "$JS.API.CONSUMER.DELETE.{DM}.dm_{owner}-{actor}-{uid}"
    - "$JS.API.CONSUMER.DELETE.{DLV}.dlv_{owner}-{actor}-{uid}"
    - {family: "$JS.API.CONSUMER.DELETE.{EPF}.dec_{uid}-{r.endpoint}", each: [readers as r], when: {r: dec}}
    - {family: "$JS.API.CONSUMER.DELETE.{EPF}.goal_{uid}-{r.endpoint}", each: [readers as r], when: {r: goal}}
    - family: "$JS.API.CONSUMER.DELETE.{EPE}.eve_{uid}-{r.endpoint}-{r.gid}-{r.n}"
      each: [readers as r]
      when: {r: {in: [events, progress]}}
    - {family: "$JS.API.CONSUMER.DELETE.{records}.rec_{uid}-{r.gid}-{r.n}", each: [readers as r], when: {r: record}}
    - "$KV.{acl.bucket}.{owner}-{actor}-{uid}"
  cite: "App. B deprovisioner; §13.1 Cross-plane scoping"

# ---- supervisor: the endpoint manager ----
- code: C843
  kind: confined
  title: a supervisor answers for manager, and asks delivery's admin commands
  severity: error
  profiles: [supervisor]
  within:
    - "{P}.ep.reply.manager.{instance}.{epoch}.*.*.*.*"
    - "{P}.epe.manager.{instance}.{epoch}.>"
    - "{P}.epr.manager.{instance}.{epoch}.svc.manager.{instance}.>"
    - {family: "{P}.epr.manager.{instance}.{epoch}.{kind}.manager.>", each: ["[goal, cp] as kind"]}
    - "{P}.ept.manager.{instance}.{epoch}.*.schedule"
    - {family: "{P}.ep.one.delivery.{command}.{cT}.*", each: ["[describe, reload-creds, evict-principal, live-channels] as command"]}
    - {family: "$JS.API.CONSUMER.{verb}.{EPF}.eff_manager", each: ["[INFO, MSG.NEXT] as verb"]}
    - "$JS.ACK.{EPF}.eff_manager.>"
    - {family: "$JS.API.CONSUMER.{verb}.{EPT}.fire_{instance}-manager", each: ["[INFO, MSG.NEXT] as verb"]}
    - "$JS.ACK.{EPT}.fire_{instance}-manager.>"
    - "$JS.API.STREAM.MSG.GET.{managerLease}"
    - "$KV.{managerLease.bucket}.lease"
    - "$KV.{records.bucket}.contracts.manager"
  cite: "App. B supervisor; §13.9 Serve grants"

- code: C844
  kind: confined
  title: a supervisor serves manager's commands
  severity: error
  direction: subscribe
  profiles: [supervisor]
  within:
    - "_INBOX_{connId}.>"
    - "{P}.ep.reply.*.*.*.{cT}.*"
    - family: "{P}.ep.one.manager.{command}.>"
      queue: manager
      each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]
    - {family: "{P}.ep.all.manager.{command}.>", each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]}
    - family: "{P}.ep.inst.manager.{instance}.{command}.>"
      each: ["[describe, cancel, resume, spawn, stop, despawn, attach, list] as command"]
    - "{P}.ept.manager.{instance}.{epoch}.*.fire"
  cite: "App. B supervisor; §13.9 Serve subscribe"

# ---- delivery ----
- code: C845
  kind: confined
  title: delivery answers, fans out, hands off and records membership
  severity: error
  profiles: [delivery]
  within:
    - "{P}.ep.reply.delivery.{instance}.{epoch}.*.*.*.*"
    - "{P}.epe.delivery.{instance}.{epoch}.>"
    - "{P}.epr.delivery.{instance}.{epoch}.svc.delivery.{instance}.>"
    - "{P}.dinbox.*.*.*"
    - "{P}.dlv.*.*.*"
    - {family: "$JS.API.CONSUMER.{verb}.{CHAT}.fanout", each: ["[INFO, MSG.NEXT] as verb"]}
    - "$JS.ACK.{CHAT}.fanout.>"
    - {family: "$JS.API.CONSUMER.{verb}.{INBOX}.reader", each: ["[INFO, MSG.NEXT] as verb"]}
    - "$JS.ACK.{INBOX}.reader.>"
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[CHAT, DLV, presence, members] as s"]}
    - {family: "$JS.API.STREAM.MSG.GET.{s.name}", each: ["[channels, presence, acl, members, deliveryLease] as s"]}
    - "$KV.{members.bucket}.>"
    - "$KV.{deliveryLease.bucket}.lease"
  cite: "App. B delivery; §7; §8 Durable backstop; §13.9 Serve grants"

- code: C846
  kind: confined
  title: delivery serves its commands
  severity: error
  direction: subscribe
  profiles: [delivery]
  within:
    - "_INBOX_{connId}.>"
    - family: "{P}.ep.one.delivery.{command}.>"
      queue: delivery
      each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
    - family: "{P}.ep.all.delivery.{command}.>"
      each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
    - family: "{P}.ep.inst.delivery.{instance}.{command}.>"
      each: ["[describe, join, leave, list, read, settle, reload-creds] as command"]
  cite: "App. B delivery; §13.9 Serve subscribe"

# ---- one verb, one store ----
- code: C847
  kind: confined
  title: the membership feed's writer reads members
  severity: error
  profiles: [membership-rw]
  within:
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[members, membership] as s"]}
    - "$JS.API.STREAM.MSG.GET.{members}"
    - "$KV.{membership.bucket}.>"
  cite: "App. B membership-rw; §8 Derived channel-membership feed"

- code: C848
  kind: confined
  title: a purger purges chat and direct messages
  severity: error
  profiles: [purger]
  within:
    - {family: "$JS.API.STREAM.PURGE.{s.name}", each: ["[CHAT, DM] as s"]}
  cite: "App. B Scoped host profiles; §9"

- code: C1101
  kind: confined
  title: the storage keeper scans chat and direct messages
  severity: error
  profiles: [storage-keeper]
  within: ["$JS.API.INFO"]               # and what it owns
  cite: "§8 Backing streams (fixed here)"

- code: C1102
  kind: confined
  title: the storage notifier writes as the plane
  severity: error
  profiles: [storage-notifier]
  within: ["{P}.inst.*.*.local.plane"]
  cite: "§8 Backing streams (fixed here)"

- code: C850
  kind: confined
  title: a channel writer has the channel registry
  severity: error
  profiles: [channel-writer]
  within: ["$KV.{channels.bucket}.>", "$JS.API.STREAM.MSG.GET.{channels}", "$JS.API.STREAM.INFO.{channels}"]
  cite: "App. B Scoped host profiles; §7"

- code: C855                             # its scratch stream is not a declared resource, so it has no verb on any resource
  kind: confined
  title: a schedule probe makes, arms and deletes its scratch stream
  severity: error
  profiles: [schedule-probe]
  within: ["$JS.API.STREAM.CREATE.DOCTOR_{space}", "$JS.API.STREAM.DELETE.DOCTOR_{space}", "{P}.doctor.armed"]
  cite: "§13.12 timer scheduling (fixed here)"

- code: C858
  kind: confined
  title: the evictor publishes only its replies
  severity: error
  profiles: [evictor]
  within: ["{P}.ep.reply.delivery.{instance}.{epoch}.*.*.*.*"]
  cite: "§13.2 Replies; §13.9 Reply publish"

- code: C859
  kind: confined
  title: the evictor serves its four commands
  severity: error
  direction: subscribe
  profiles: [evictor]
  within:
    - "_INBOX_{connId}.>"
    - family: "{P}.ep.one.delivery.{command}.>"
      queue: delivery
      each: ["[evict-principal, principal-liveness, plane-liveness, live-channels] as command"]
  cite: "App. B evictPrincipal; §13.13 (fixed here)"

# ---- read mediator ----
- code: C852
  kind: confined
  title: the read mediator binds its callers' durables and answers on their rails
  severity: error
  profiles: [read-mediator]
  within:
    - "{P}.ep.reply.{endpoint}.{instance}.{epoch}.*.*.*.*"
    - "$JS.API.DIRECT.GET.{EPC}.{P}.epc.>"
    - family: "$JS.API.CONSUMER.{verb}.{EPF}.dec_{c.uid}-{r.endpoint}"
      each: [callers as c, c.readers as r, "[INFO, MSG.NEXT] as verb"]
      when: {r: dec}
    - {family: "$JS.ACK.{EPF}.dec_{c.uid}-{r.endpoint}.>", each: [callers as c, c.readers as r], when: {r: dec}}
    - family: "$JS.API.CONSUMER.{verb}.{EPF}.goal_{c.uid}-{r.endpoint}"
      each: [callers as c, c.readers as r, "[INFO, MSG.NEXT] as verb"]
      when: {r: goal}
    - {family: "$JS.ACK.{EPF}.goal_{c.uid}-{r.endpoint}.>", each: [callers as c, c.readers as r], when: {r: goal}}
    - family: "$JS.API.CONSUMER.{verb}.{EPE}.eve_{c.uid}-{r.endpoint}-{r.gid}-{r.n}"
      each: [callers as c, c.readers as r, "[INFO, MSG.NEXT] as verb"]
      when: {r: {in: [events, progress]}}
    - family: "$JS.ACK.{EPE}.eve_{c.uid}-{r.endpoint}-{r.gid}-{r.n}.>"
      each: [callers as c, c.readers as r]
      when: {r: {in: [events, progress]}}
    - family: "$JS.API.CONSUMER.{verb}.{records}.rec_{c.uid}-{r.gid}-{r.n}"
      each: [callers as c, c.readers as r, "[INFO, MSG.NEXT] as verb"]
      when: {r: record}
    - {family: "$JS.ACK.{records}.rec_{c.uid}-{r.gid}-{r.n}.>", each: [callers as c, c.readers as r], when: {r: record}}
    - family: "$JS.API.CONSUMER.CREATE.{CHAT}.chathist_{c.owner}-{c.actor}-{c.uid}.{P}.chat.*.*.{channel}"
      each: [callers as c, c.allowSubscribe as channel]
      when: {c.messages: true}
    - family: "$JS.API.CONSUMER.{verb}.{CHAT}.chathist_{c.owner}-{c.actor}-{c.uid}"
      each: [callers as c, "[INFO, MSG.NEXT, DELETE] as verb"]
      when: {c.messages: true}
    - family: "$JS.API.CONSUMER.{verb}.{DM}.dm_{c.owner}-{c.actor}-{c.uid}"
      each: [callers as c, "[INFO, MSG.NEXT] as verb"]
      when: {c.messages: true}
    - {family: "$JS.ACK.{DM}.dm_{c.owner}-{c.actor}-{c.uid}.>", each: [callers as c], when: {c.messages: true}}
    - family: "$JS.API.CONSUMER.{verb}.{DLV}.dlv_{c.owner}-{c.actor}-{c.uid}"
      each: [callers as c, "[INFO, MSG.NEXT] as verb"]
      when: {c.messages: true}
    - {family: "$JS.ACK.{DLV}.dlv_{c.owner}-{c.actor}-{c.uid}.>", each: [callers as c], when: {c.messages: true}}
    - family: "$JS.API.CONSUMER.{verb}.{TASK}.svc_{c.role}"
      each: [callers as c, "[INFO, MSG.NEXT] as verb"]
      when: {c.messages: true, c.role: present}
    - {family: "$JS.ACK.{TASK}.svc_{c.role}.>", each: [callers as c], when: {c.messages: true, c.role: present}}
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[CHAT, presence, channels] as s"]}
    - {family: "$JS.API.STREAM.MSG.GET.{s.name}", each: ["[presence, channels, acl, EPF] as s"]}
  cite: "§13.9 Mediated reads, Caller durable reads, Contract-artifact read, Reply publish"
