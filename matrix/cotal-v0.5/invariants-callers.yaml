# The exact publish and subscribe permissions of each untrusted caller: Appendix B's lists, with the caller's own tokens. A credential that
# states no profile may hold nothing that belongs to a profile.

# ---- agent ----
- code: C800
  kind: confined
  title: an agent publishes its card, as itself
  severity: error
  profiles: [agent]
  within:
    - {family: "{P}.chat.{owner}.{actor}.{channel}", each: [allowPublish as channel]}
    - "{P}.inst.*.*.{owner}.{actor}"
    - "{P}.svc.*.{owner}.{actor}"
    - "$KV.{presence.bucket}.{owner}.{actor}"
    - "{P}.ep.one.*.describe.{cT}.*"
    - "{P}.ep.one.delivery.join.self.{cT}.*"
    - "{P}.ep.one.delivery.leave.self.{cT}.*"
    - "{P}.ep.one.delivery.list.self.{cT}.*"
    - "{P}.ep.one.delivery.read.self.{cT}.*"
    - "{P}.ep.one.delivery.settle.self.{cT}.*"
    - "{P}.ep.one.manager.stop.self.{cT}.*"
    - family: "{P}.ep.one.{c.endpoint}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {c.whole: false, k.class: ephemeral, k.rails: {has: one}}
    - family: "{P}.ep.all.{c.endpoint}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {c.whole: false, k.class: ephemeral, k.rails: {has: all}}
    - family: "{P}.ep.inst.{c.endpoint}.{k.instance}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {c.whole: false, k.class: ephemeral, k.rails: {has: inst}}
    - family: "{P}.epj.{c.endpoint}.{k.name}.{t...}.{cT}"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {c.whole: false, k.class: journal}
    - family: "{P}.ep.one.{c.endpoint}.*.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, c.targets as t]
      when: {c.whole: true, k.class: ephemeral, k.rails: {has: one}}
    - family: "{P}.ep.all.{c.endpoint}.*.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, c.targets as t]
      when: {c.whole: true, k.class: ephemeral, k.rails: {has: all}}
    - family: "{P}.ep.inst.{c.endpoint}.{k.instance}.*.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, c.targets as t]
      when: {c.whole: true, k.class: ephemeral, k.rails: {has: inst}}
    - family: "{P}.epj.{c.endpoint}.*.{t...}.{cT}"
      each: [capabilities as c, c.commands as k, c.targets as t]
      when: {c.whole: true, k.class: journal}
    # The rest applies only with direct reads: a mediated agent sends no JetStream request.
    - {family: "$JS.API.INFO", when: {reads: direct}}
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[CHAT, presence, channels, deliveryLease] as s"], when: {reads: direct}}
    - family: "$JS.API.CONSUMER.CREATE.{CHAT}.chathist_{owner}-{actor}-{uid}.{P}.chat.*.*.{channel}"
      each: [allowSubscribe as channel]
      when: {reads: direct}
    - family: "$JS.API.CONSUMER.{verb}.{CHAT}.chathist_{owner}-{actor}-{uid}"
      each: ["[INFO, MSG.NEXT, DELETE] as verb"]
      when: {reads: direct}
    - {family: "$JS.API.CONSUMER.{verb}.{DM}.dm_{owner}-{actor}-{uid}", each: ["[INFO, MSG.NEXT] as verb"], when: {reads: direct}}
    - {family: "$JS.ACK.{DM}.dm_{owner}-{actor}-{uid}.>", when: {reads: direct}}
    - family: "$JS.API.CONSUMER.{verb}.{DLV}.dlv_{owner}-{actor}-{uid}"
      each: ["[INFO, MSG.NEXT] as verb"]
      when: {reads: direct}
    - {family: "$JS.ACK.{DLV}.dlv_{owner}-{actor}-{uid}.>", when: {reads: direct}}
    - family: "$JS.API.CONSUMER.{verb}.{TASK}.svc_{role}"
      each: ["[INFO, MSG.NEXT] as verb"]
      when: {reads: direct, role: present}
    - {family: "$JS.ACK.{TASK}.svc_{role}.>", when: {reads: direct, role: present}}
    - family: "$JS.API.CONSUMER.{verb}.{s.name}.>"
      each: ["[CREATE, INFO] as verb", "[presence, channels] as s"]
      when: {reads: direct}
    - {family: "$JS.API.STREAM.MSG.GET.{s.name}", each: ["[channels, deliveryLease] as s"], when: {reads: direct}}
    - {family: "$JS.FC.>", when: {reads: direct}}
  cite: "App. B Agent pub.allow; §13.2 Request subjects"

- code: C801
  kind: confined
  title: an agent hears its channels, its replies and what its capabilities grant
  severity: error
  direction: subscribe
  profiles: [agent]
  within:
    - "_INBOX_{connId}.>"
    - "{P}.ep.reply.*.*.*.{cT}.*"
    - {family: "{P}.chat.*.*.{channel}", each: [allowSubscribe as channel]}
    - {family: "{P}.epe.{c.endpoint}.*.*.goal.{cT}.>", each: [capabilities as c], when: {c.commands: {any: {action: true}}}}
    - {family: "{P}.epe.{c.endpoint}.*.*.ev.{topic}", each: [capabilities as c, c.events as topic]}
  cite: "App. B Agent sub.allow; §13.9 Live event progress"

# ---- operator, redeemed, sessions, probe, sentinel ----
- code: C802
  kind: confined
  title: an operator sends as itself
  severity: error
  profiles: [operator]
  within:
    - {family: "{P}.chat.{owner}.{actor}.{channel}", each: [allowPublish as channel]}
    - "{P}.inst.*.*.{owner}.{actor}"
    - "{P}.svc.*.{owner}.{actor}"
    - "$KV.{presence.bucket}.{owner}.{actor}"
  cite: "App. B Scoped host profiles; §3; §6"

- code: C803
  kind: confined
  title: a redeemed credential publishes what its handle confers
  severity: error
  profiles: [redeemed]
  within:
    - family: "{P}.ep.one.{c.endpoint}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {k.class: ephemeral, k.rails: {has: one}}
    - family: "{P}.ep.all.{c.endpoint}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {k.class: ephemeral, k.rails: {has: all}}
    - family: "{P}.ep.inst.{c.endpoint}.{k.instance}.{k.name}.{t...}.{cT}.*"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {k.class: ephemeral, k.rails: {has: inst}}
    - family: "{P}.epj.{c.endpoint}.{k.name}.{t...}.{cT}"
      each: [capabilities as c, c.commands as k, k.targets as t]
      when: {k.class: journal}
  cite: "§13.6 Capability handle, Conferral; §13.2 Request subjects"

- code: C804
  kind: confined
  title: a redeemed credential hears its replies and what its handle confers
  severity: error
  direction: subscribe
  profiles: [redeemed]
  within:
    - "_INBOX_{connId}.>"
    - "{P}.ep.reply.*.*.*.{cT}.*"
    - {family: "{P}.epe.{c.endpoint}.*.*.goal.{cT}.>", each: [capabilities as c], when: {c.commands: {any: {action: true}}}}
    - {family: "{P}.epe.{c.endpoint}.*.*.ev.{topic}", each: [capabilities as c, c.events as topic]}
  cite: "§13.6 Conferral; §13.9 Live event progress"

- code: C805
  kind: confined
  title: a session's caller sends in
  severity: error
  profiles: [session-caller]
  within: ["{P}.eps.{endpoint}.{sessionId}.{epoch}.in"]
  cite: "§13.9 Session .in publish"

- code: C806
  kind: confined
  title: a session's caller hears out
  severity: error
  direction: subscribe
  profiles: [session-caller]
  within: ["_INBOX_{connId}.>", "{P}.eps.{endpoint}.{sessionId}.{epoch}.out"]
  cite: "§13.9 Session .out subscribe"

- code: C807
  kind: confined
  title: a session's server sends out
  severity: error
  profiles: [session-serve]
  within: ["{P}.eps.{endpoint}.{sessionId}.{epoch}.out"]
  cite: "§13.9 Session .out publish"

- code: C808
  kind: confined
  title: a session's server hears in
  severity: error
  direction: subscribe
  profiles: [session-serve]
  within: ["_INBOX_{connId}.>", "{P}.eps.{endpoint}.{sessionId}.{epoch}.in"]
  cite: "§13.9 Session .in subscribe"

- code: C809
  kind: confined
  title: a probe and a sentinel publish nothing
  severity: error
  profiles: [probe, sentinel]
  within: []
  cite: "App. B Scoped host profiles; §10 Auth callout"

- code: C810
  kind: confined
  title: a sentinel hears nothing
  severity: error
  direction: subscribe
  profiles: [sentinel]
  within: []
  cite: "§10 Auth callout"

# ---- observer, admin ----
- code: C811
  kind: confined
  title: an observer reads chat, presence, channels and the membership feed
  severity: error
  profiles: [observer]
  within:
    - "$JS.API.INFO"
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[CHAT, presence, channels, membership] as s"]}
    - "$JS.API.CONSUMER.CREATE.{CHAT}"
    - {family: "$JS.API.CONSUMER.{verb}.{CHAT}.>", each: ["[CREATE, INFO, MSG.NEXT, DELETE] as verb"]}
    - "$JS.ACK.{CHAT}.>"
    - {family: "$JS.API.CONSUMER.{verb}.{s.name}.>", each: ["[CREATE, INFO] as verb", "[presence, channels, membership] as s"]}
    - "$JS.API.STREAM.MSG.GET.{channels}"
    - "$JS.API.CONSUMER.DELETE.{channels}.>"
    - "$JS.FC.>"
  cite: "App. B Observer pub.allow; §8 Derived channel-membership feed"

- code: C812
  kind: confined
  title: an admin reads what an observer does, and direct messages
  severity: error
  profiles: [admin]
  within:
    - "$JS.API.INFO"
    - {family: "$JS.API.STREAM.INFO.{s.name}", each: ["[CHAT, DM, presence, channels, membership] as s"]}
    - {family: "$JS.API.CONSUMER.CREATE.{s.name}", each: ["[CHAT, DM] as s"]}
    - {family: "$JS.API.CONSUMER.{verb}.{s.name}.>", each: ["[CREATE, INFO, MSG.NEXT, DELETE] as verb", "[CHAT, DM] as s"]}
    - {family: "$JS.ACK.{s.name}.>", each: ["[CHAT, DM] as s"]}
    - {family: "$JS.API.CONSUMER.{verb}.{s.name}.>", each: ["[CREATE, INFO] as verb", "[presence, channels, membership] as s"]}
    - "$JS.API.STREAM.MSG.GET.{channels}"
    - "$JS.API.CONSUMER.DELETE.{channels}.>"
    - "$JS.FC.>"
  cite: "App. B Admin"

# Appendix B grants these subjects, so the audit accepts them in a credential of the reference implementation.
- code: C931
  kind: never
  title: an observer or admin sends no request that names the fan-out durable, except INFO
  severity: error
  families:
    - "$JS.API.CONSUMER.CREATE.{CHAT}.fanout"
    - "$JS.API.CONSUMER.CREATE.{CHAT}.fanout.>"
    - "$JS.API.CONSUMER.MSG.NEXT.{CHAT}.fanout"
    - "$JS.API.CONSUMER.DELETE.{CHAT}.fanout"
    - "$JS.ACK.{CHAT}.fanout.>"
  profiles: [observer, admin]
  cite: "App. B Observer pub.allow; §8 Durable backstop (fixed here)"

- code: C813
  kind: confined
  title: an observer hears chat
  severity: error
  direction: subscribe
  profiles: [observer]
  within: ["_INBOX_{connId}.>", "{P}.chat.>"]
  cite: "App. B Observer sub.allow"

- code: C814                             # enumerated, so that it includes no endpoint rail
  kind: confined
  title: an admin hears the messaging plane
  severity: error
  direction: subscribe
  profiles: [admin]
  within: ["_INBOX_{connId}.>", "{P}.chat.>", "{P}.inst.>", "{P}.svc.>"]
  cite: "App. B Admin; §13.11"

# ---- callers of the manager and of auth ----
- code: C815
  kind: confined
  title: a privileged caller lists and spawns
  severity: error
  profiles: [control-caller-privileged]
  within:
    - {family: "{P}.ep.one.manager.{command}.{cT}.*", each: ["[describe, list, spawn] as command"]}
  cite: "App. B Scoped host profiles; §13.9 Request publish"

- code: C816
  kind: confined
  title: an administrative caller lists, stops, despawns and attaches
  severity: error
  profiles: [control-caller-admin]
  within:
    - {family: "{P}.ep.one.manager.{command}.{cT}.*", each: ["[describe, list] as command"]}
    - {family: "{P}.ep.one.manager.{command}.any.*.{cT}.*", each: ["[stop, despawn, attach] as command"]}
  cite: "App. B Scoped host profiles; §13.2 any"

- code: C817
  kind: confined
  title: a deployer spawns, and takes back what its own owner has
  severity: error
  profiles: [deployer]
  within:
    - {family: "{P}.ep.one.manager.{command}.{cT}.*", each: ["[describe, list, spawn] as command"]}
    - {family: "{P}.ep.one.manager.{command}.owner.{owner}.{cT}.*", each: ["[stop, despawn] as command"]}
  cite: "App. B Scoped host profiles; §13.2 owner"

- code: C818
  kind: confined
  title: a retirement request is about one incarnation
  severity: error
  profiles: [retirement-requester]
  within: ["{P}.ep.one.auth.retire-lifecycle.handle.{tOwner}.{tActor}.{tUid}.{cT}.*"]
  cite: "§13.9 Retirement requester"

- code: C819
  kind: confined
  title: a caller hears the replies to itself
  severity: error
  direction: subscribe
  profiles: [control-caller-privileged, control-caller-admin, deployer, retirement-requester]
  within: ["_INBOX_{connId}.>", "{P}.ep.reply.*.*.*.{cT}.*"]
  cite: "§13.2 Replies; §13.9 Reply subscribe"

- code: C820
  kind: confined
  title: a probe and an operator hear their inbox
  severity: error
  direction: subscribe
  profiles: [probe, operator]
  within: ["_INBOX_{connId}.>"]
  cite: "App. B Scoped host profiles; §9 item 1"

# ---- rails that callers share with others ----
- code: C821                             # exact arity, the caller's own triple
  kind: confined
  title: replies are heard by the caller that they are for
  severity: error
  direction: subscribe
  family: "{P}.ep.reply.>"
  profiles: [agent, supervisor, control-caller-privileged, control-caller-admin, deployer, auth, retirement-requester, redeemed]
  within: ["{P}.ep.reply.*.*.*.{cT}.*"]
  cite: "§13.2 Replies; §13.9 Reply subscribe"
