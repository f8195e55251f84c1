section: "9"
title: "NATS + JetStream security and authorization"
sentences:
  - id: "9-001"
    digest: "c9ab57a1c62a"
    must: never
    words: "trust belongs to the broker; a space has its account"
    answers:
      - {script: provision}
      - {test: keydir.TestEnsureAccount}
      - {departure: three-accounts-instead-of-one}
  - id: "9-002"
    digest: "ca29d5628eb9"
    must: MUST
    words: "channels joined at boot lie in the read ACL"
    answers:
      - {script: compile_bad_input}
  - id: "9-003"
    digest: "4ba89e7df534"
    must: only
    words: "a post grant per declared channel, else none"
    answers:
      - {row: CHAT-POST}
      - {test: compile.TestAppendixB}
  - id: "9-004"
    digest: "7f1d91e191f9"
    must: only
    words: "own dm_ and svc_ durables by bind"
    answers:
      - {row: DM-BIND}
      - {row: TASK-BIND}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C862}
      - {invariant: C861}
      - {test: compile.TestAppendixB}
  - id: "9-005"
    digest: "f7782e6fb7de"
    must: only
    words: "backstop by the own dlv_, nothing on the fan-out store"
    answers:
      - {row: DLV-BIND}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C400}
      - {test: compile.TestAppendixB}
  - id: "9-006"
    digest: "a18253cccc9a"
    must: only
    words: "agents bind their three durables and create none"
    answers:
      - {row: DM-BIND}
      - {row: TASK-BIND}
      - {row: DLV-BIND}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C862}
      - {invariant: C864}
      - {invariant: C861}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "9-007"
    digest: "47935695b70a"
    must: only
    words: "on CHAT an agent creates the pinned history consumer alone"
    answers:
      - {row: CHAT-HISTORY}
      - {invariant: C860}
      - {test: subject.TestJ2}
      - {script: demo}
      - {invariant: C388}
      - {invariant: C389}
      - {test: compile.TestAppendixB}
  - id: "9-008"
    digest: "eb90f520191f"
    must: MUST
    words: "each durable copy is authorized anew before the handoff"
    answers:
      - {row: READER-BIND}
      - {row: READER-ACL-GET}
      - {row: MEMBERS-GET}
      - {row: READER-HANDOFF}
      - {invariant: C863}
      - {invariant: C864}
      - {client: "delivery: re-authorizes before it hands off", of: service}
      - {test: delivery.TestDelivery}
      - {row: MEMBERS-PUT}
      - {invariant: C120}
      - {invariant: C121}
  - id: "9-009"
    digest: "ea36e9cbf801"
    must: only
    words: "a mention's copy goes to authorized targets"
    answers:
      - {row: READER-ACL-GET}
      - {invariant: C863}
      - {invariant: C864}
      - {client: "fan-out: checks the target's read ACL", of: service}
      - {test: delivery.TestDelivery}
      - {row: FANOUT-BIND}
      - {row: FANOUT-WRITE}
  - id: "9-010"
    digest: "80d58a202b6b"
    must: only
    words: "an agent emits as itself and reads its own"
    answers:
      - {row: CHAT-POST}
      - {row: CHAT-LIVE}
      - {row: CHAT-HISTORY}
      - {row: DM-BIND}
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
      - {script: demo}
      - {residual: REDIRECT-ACK}
      - {invariant: C104}
      - {test: compile.TestAppendixB}
      - {test: cotal.TestChat}
      - {test: delivery.TestDelivery}
  - id: "9-011"
    digest: "7b8f096b316c"
    must: only
    words: "the older read grants can be redirected"
    answers:
      - {row: CHAT-HISTORY}
      - {row: DM-BIND}
      - {row: DLV-BIND}
      - {row: TASK-BIND}
      - {row: AGENT-PRESENCE-WATCH}
      - {row: AGENT-CHANNELS-WATCH}
      - {residual: REDIRECT-STORED}
      - {residual: REDIRECT-STATUS}
      - {decision: "docs/design/compiler.md#agent-reads"}
      - {decision: "conformance/departures.md#agents-read-jetstream-directly-by-default-9-appendix-b"}
  - id: "9-012"
    digest: "dfc8ab88469d"
    must: never
    words: "a stored chat message replayed as a forged direct message"
    answers:
      - {residual: REDIRECT-STORED}
      - {decision: "docs/design/compiler.md#agent-reads"}
      - {test: wire.TestKindFromSubject}
      - {test: spacetest.TestRedirects}
  - id: "9-013"
    digest: "13b9e22e3ad9"
    must: only
    words: "unmediated, containment rests on the client"
    answers:
      - {decision: "docs/design/compiler.md#agent-reads"}
      - {residual: REDIRECT-STORED}
      - {residual: REDIRECT-STATUS}
      - {test: compile.TestAppendixB}
      - {test: spacetest.TestRedirects}
  - id: "9-014"
    digest: "b48c472bcf11"
    must: row
    words: "an observer reads channels, and no direct message"
    answers:
      - {profile: observer}
      - {row: OBSERVE-CHAT}
      - {row: OBSERVE-CHAT-CREATE}
      - {row: OBSERVE-PRESENCE-WATCH}
      - {row: OBSERVE-CHANNELS-WATCH}
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
  - id: "9-015"
    digest: "9521dbe43fce"
    must: row
    words: "an admin also reads direct messages"
    answers:
      - {profile: admin}
      - {row: OBSERVE-CHAT}
      - {row: ADMIN-DM-LIVE}
      - {row: ADMIN-ANYCAST-LIVE}
      - {row: ADMIN-DM-CREATE}
      - {invariant: C131}
      - {decision: "conformance/departures.md#an-admin-taps-only-the-messaging-plane-9-appendix-b"}
      - {departure: the-plane-hears-all-direct-messages}
  - id: "9-016"
    digest: "d1413e1b59bf"
    must: row
    words: "host duties have separate profiles, and none may do everything"
    answers:
      - {profile: supervisor}
      - {profile: provisioner}
      - {profile: delivery}
      - {profile: membership-rw}
      - {profile: operator}
      - {profile: purger}
      - {profile: teardown}
      - {profile: channel-writer}
      - {hygiene: A001}
      - {hygiene: A004}
