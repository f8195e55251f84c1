- {id: INBOX, profile: "*", class: direct, cite: "§1", subscribe: "_INBOX_{connId}.>"}
- {id: TALK, profile: worker, class: direct, cite: "§1", publish: "{P}.talk.{user}.>", residuals: [FLOOD, STALE]}
- {id: NO-ADMIN, profile: worker, class: direct, cite: "§1", effect: deny, publish: "{P}.talk.*.admin"}
- {id: LOG, profile: writer, class: direct, cite: "§1", publish: "{P}.log.>",
   waivers: [{code: A070, reason: being replaced, until: 2026-12-31}]}
- {id: OLD-X, profile: writer, class: direct, cite: "§1", publish: "{P}.old.x",
   waivers: [{code: C003, reason: being replaced, until: 2026-12-31}]}
- {id: OLD-Y, profile: writer, class: direct, cite: "§1", publish: "{P}.old.y",
   waivers: [{code: C003, reason: being replaced, until: 2026-01-31}]}
- {id: OPS, profile: writer, class: direct, cite: "§1", publish: "ops.{space}",
   waivers: [{code: R001, reason: being replaced, until: 2026-12-31}]}
- {id: WIDE, profile: writer, class: direct, cite: "§1", publish: "{P}.talk.*.x"}
- {id: HEAR, profile: writer, class: direct, cite: "§1", subscribe: "{P}.req.>"}
- {id: DIG, profile: scanner, class: direct, cite: "§1", read: {stream: LOG, how: msg-get, why: data}, residuals: [DIG]}
- {id: RARE, profile: rare, class: direct, cite: "§1", each: [b as x], when: {x: rarely}, publish: "{P}.rare.{a}.{x}"}
