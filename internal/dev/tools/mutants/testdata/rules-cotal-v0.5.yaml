# Mutants that the Rego rules must kill. All are made in one copy of the contract, so each has names of its own.

- rule: COTAL-READ
  about: NEW1-GET
  add:
    profiles:
      - 'notary1: {account: space, trust: single-purpose, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
      - 'guest1: {account: space, trust: untrusted, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
    rows:
      - '{id: NEW1-PUT, profile: notary1, kv: {bucket: notes1, put: "note.*"}, class: mediated, residuals: [REDIRECT-ACK, HEADER-ORACLE,
         EXHAUST, KV-BLIND, JUNK-TOKEN], cite: "§13.9"}'
      - '{id: NEW1-GET, profile: guest1, read: {bucket: notes1, how: msg-get, why: data}, class: mediated, residuals: [BODY-READ,
         REDIRECT-API], cite: "§13.9"}'
    buckets:
      - 'notes1: {name: "cotal_notes1_{space}", closed: true, account: space, history: 1, ttl: 0s, cite: "§13.12",
         owners: {write: [notary1], read: [guest1]}}'

- rule: COTAL-FENCE
  about: RUN-RECORDS-GET
  replace:
    - file: rows-subjects-run.yaml
      old: "why: fencing"
      new: "why: data"

- rule: COTAL-FENCE
  about: NEW3-GET
  add:
    profiles:
      - 'notary3: {account: space, trust: single-purpose, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
    rows:
      - '{id: NEW3-GET, profile: notary3, read: {stream: INBOX, how: msg-get, why: fencing}, class: mediated, residuals: [BODY-READ,
         REDIRECT-API], cite: "§13.9"}'
  replace:
    - file: resources.yaml
      old: "      consumer.use: [delivery]"
      new: "      consumer.use: [delivery]\n      stream.msg-get: [notary3]"

- rule: COTAL-MEDIATED
  about: NEW4-PUT
  add:
    rows:
      - '{id: NEW4-PUT, profile: agent, kv: {bucket: notes4, put: "{owner}.{actor}"}, class: mediated, residuals: [REDIRECT-ACK,
         HEADER-ORACLE, EXHAUST, KV-BLIND, JUNK-TOKEN], cite: "§13.9"}'
    buckets:
      - 'notes4: {name: "cotal_notes4_{space}", closed: true, account: space, history: 1, ttl: 0s, cite: "§13.12",
         owners: {write: [agent]}}'

- rule: COTAL-SENDER
  about: NEW5-PUT
  add:
    profiles:
      - 'guest5: {account: space, trust: untrusted, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
    rows:
      - '{id: NEW5-PUT, profile: guest5, kv: {bucket: notes5, put: "note.*"}, class: direct, residuals: [REDIRECT-ACK, HEADER-ORACLE,
         EXHAUST, KV-BLIND, JUNK-TOKEN], cite: "§13.9"}'
    buckets:
      - 'notes5: {name: "cotal_notes5_{space}", account: space, history: 1, ttl: 0s, cite: "§13.12", owners: {write: [guest5]}}'

- rule: COTAL-BIND
  about: POOL-BIND
  replace:
    - file: resources.yaml
      old: "consumer.delete: [provisioner]"
      new: "consumer.delete: [endpoint-serve, provisioner]"
    - file: rows-subjects-serve.yaml
      old: "durable: poolD\n    verbs: ["
      new: "durable: poolD\n    verbs: [delete, "

- rule: COTAL-PROVISION
  about: notary7
  add:
    profiles:
      - 'notary7: {account: authority, trust: provisioning, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'

- rule: COTAL-RETENTION
  about: NEW8
  add:
    profiles:
      - 'notary8: {account: space, trust: single-purpose, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
    rows:
      - '{id: NEW8-PUT, profile: notary8, kv: {bucket: notes8, put: "note.*"}, class: mediated, residuals: [REDIRECT-ACK, HEADER-ORACLE,
         EXHAUST, KV-BLIND, JUNK-TOKEN], cite: "§13.9"}'
      - '{id: NEW8, profile: notary8, stream: {bucket: notes8, verbs: [purge]}, class: mediated, residuals: [REDIRECT-API], cite: "§13.9"}'
    buckets:
      - 'notes8: {name: "cotal_notes8_{space}", closed: true, account: space, deny_purge: false, history: 1, ttl: 0s, cite: "§13.12",
         owners: {write: [notary8], stream.purge: [notary8]}}'

- rule: COTAL-RETENTION
  about: NOTES9
  add:
    rows:
      - '{id: NEW9, profile: canonicalizer, publish: "{P}.notes9.{endpoint}", account: space, class: mediated, residuals: [REDIRECT-ACK,
         HEADER-ORACLE, EXHAUST], cite: "§13.9"}'
    streams:
      - 'NOTES9: {name: "NOTES9_{space}", subjects: ["{P}.notes9.>"], closed: true, account: space, max_age: 1h, cite: "§13.12",
         owners: {write: [canonicalizer]}}'

- rule: COTAL-SEALED
  about: SCAN-AUTH
  replace:
    - file: resources.yaml
      old: "    mem_storage: true\n    unique: \"one literal; every"
      new: "    mem_storage: false\n    unique: \"one literal; every"

- rule: COTAL-REDELIVERY
  about: poolD
  replace:
    - file: resources.yaml
      old: "max_deliver: -1                      # a finite"
      new: "max_deliver: 5                       # a finite"

- rule: COTAL-ACCOUNT
  about: notes12
  add:
    profiles:
      - 'notary12: {account: authority, trust: single-purpose, lifetime: {class: standing, default: 5m}, cite: "§13.9"}'
    rows:
      - '{id: NEW12-PUT, profile: notary12, kv: {bucket: notes12, put: "note.*"}, class: mediated, residuals: [REDIRECT-ACK, HEADER-ORACLE,
         EXHAUST, KV-BLIND, JUNK-TOKEN], cite: "§13.9"}'
    buckets:
      - 'notes12: {name: "cotal_notes12_{space}", closed: true, account: space, history: 1, ttl: 0s, cite: "§13.12",
         owners: {write: [notary12]}}'

- rule: COTAL-SPACE
  about: NOTES13
  add:
    streams:
      - 'NOTES13: {name: "NOTES13_{space}", subjects: ["notes13.{space}.>"], closed: true, account: space, cite: "§13.12",
         owners: {write: []}}'

- rule: COTAL-FLOOR
  about: EPT
  replace:
    - file: contract.yaml
      old: "floor: \"2.12\""
      new: "floor: \"2.11\""
