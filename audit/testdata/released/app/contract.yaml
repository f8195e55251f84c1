contract: app
document: {title: App, version: "1", date: "2026-01-31"}
subjects: {P: "app.{space}"}
broker: {floor: "2.12", hardened: "2.15.3", max_control_line: 65536}
topologies:
  two: {default: true, accounts: [main, back], place: {"*": main}}
grammars:
  space: {token: "[a-z0-9]{1,16}"}
  user: {token: "[a-z0-9]{1,16}"}
  connId: {token: "[A-Za-z0-9_-]{22,64}"}
residuals:
  FLOOD: {who: a worker, can: flood its room, bound: one room, cite: "§1"}
  STALE: {who: a worker, can: place an answer, bound: the account, deputy: [api], cite: "§1"}
  DIG: {who: the scanner, can: read the log, bound: one log, covers: [A017], deputy: [api], cite: "§1"}
waivers:
  - {code: A008, about: writer, reason: renewed by hand, until: 2026-12-31}
  - {code: C021, about: LOG, reason: moves next month, until: 2026-12-31}
  - {code: C003, about: scanner, reason: matches nothing, until: 2030-12-31}
  - {code: A013, about: worker, reason: cannot be waived, until: 2026-12-31}
  - {code: Z999, about: worker, reason: no such rule, until: 2026-12-31}
