section: "14.4"
title: "The step journal on the wire"
sentences:
  - id: "14.4-001"
    digest: "ce026e6b9633"
    must: MUST
    words: "the journal's stream keeps every live prefix"
    answers:
      - {resource: WFJ, setting: retention}
      - {resource: WFJ, setting: storage}
      - {resource: WFJ, setting: max_age}
      - {resource: WFJ, setting: allow_direct}
      - {resource: WFJ, setting: discard}
      - {resource: WFJ, setting: max_msgs}
      - {resource: WFJ, setting: max_bytes}
      - {row: PROV-WFJ}
      - {invariant: C330}
      - {invariant: C255}
      - {residual: PURGE-JOURNALS}
      - {row: RUN-PURGE}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
  - id: "14.4-002"
    digest: "e77873dfe9ee"
    must: MUST
    words: "both envelopes are closed"
    answers:
      - {client: "journal reader: refuses unknown fields and kinds", of: endpoint}
      - {test: cotal/journal.TestParseRecord}
      - {test: cotal/journal.TestReplay}
  - id: "14.4-003"
    digest: "cd27c98cc473"
    must: only
    words: "the runtime's one record that is no step"
    answers:
      - {client: "driver: activates before any step", of: endpoint}
      - {test: cotal/journal.TestBarrier}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.4-004"
    digest: "3b176173e425"
    must: MUST NOT
    words: "a step's entry is not looked into"
    answers:
      - {client: "wire layer: carries entries verbatim", of: endpoint}
      - {test: cotal/journal.TestReplay}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.4-005"
    digest: "b5bfe9fdc097"
    must: MUST
    words: "ordinals must be gapless"
    answers:
      - {client: "replay: requires gapless ordinals", of: endpoint}
      - {test: cotal/journal.TestReplay}
  - id: "14.4-006"
    digest: "ccced33589e0"
    must: MUST
    words: "the record names its subject's run"
    answers:
      - {row: RUN-APPEND}
      - {invariant: C256}
      - {client: "driver: stamps its own run", of: endpoint}
      - {test: cotal/journal.TestReplay}
      - {test: compile.TestControlProfiles}
  - id: "14.4-007"
    digest: "faef5af5fdb4"
    must: MUST
    words: "one appender, fenced by the stream"
    answers:
      - {row: RUN-APPEND}
      - {invariant: C255}
      - {invariant: C256}
      - {residual: JOURNAL-FORGE}
      - {client: "driver: appends with the expected sequence", of: endpoint}
      - {test: cotal/journal.TestBarrier}
      - {test: cotal/journal.TestKilledAndFrozenDrivers}
  - id: "14.4-008"
    digest: "cc9ff26c2c4e"
    must: never
    words: "a takeover's id is used once"
    answers:
      - {grammar: takeoverId}
      - {consumer: wfjD, setting: name}
      - {profile: run-driver}
      - {row: RUN-REPLAY}
      - {departure: run-and-takeover-ids-have-no-underscore}
      - {client: "plane: mints an id for each lease", of: service}
      - {test: internal/proto/cotal/plane.TestLeasesOfARun}
      - {planeless: "no service leases runs, so whoever mints `run-driver` must choose a new takeover id"}
  - id: "14.4-009"
    digest: "75f83d3230eb"
    must: only
    words: "the last replayed sequence is the head"
    answers:
      - {row: RUN-REPLAY}
      - {client: "driver: takes its head from the replay", of: endpoint}
      - {test: cotal/journal.TestBarrier}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.4-010"
    digest: "c3c5b177fa79"
    must: MUST NOT
    words: "two refusals mean two things"
    answers:
      - {client: "driver: tells a stale replay from supersession", of: endpoint}
      - {test: cotal/journal.TestBarrier}
  - id: "14.4-011"
    digest: "283586f7b5a6"
    must: MUST
    words: "a superseded driver stops"
    answers:
      - {client: "driver: stops and does not retry", of: endpoint}
      - {test: cotal/journal.TestBarrier}
      - {departure: an-append-is-resent-after-error-10164}
  - id: "14.4-012"
    digest: "dbd51f24e623"
    must: only
    words: "one entry at a time"
    answers:
      - {client: "driver: appends from one serial queue", of: endpoint}
      - {test: cotal/journal.TestQueue}
  - id: "14.4-013"
    digest: "76e9030343e7"
    must: only
    words: "an unknown outcome ends the queue"
    answers:
      - {client: "driver: sends nothing behind an unknown outcome", of: endpoint}
      - {test: cotal/journal.TestQueue}
      - {departure: an-append-is-resent-after-error-10164}
  - id: "14.4-014"
    digest: "47078837f9b6"
    must: MUST
    words: "append, then effect, then settle"
    answers:
      - {client: "driver: keeps durability failures from effects", of: endpoint}
      - {test: cotal/journal.TestPerform}
      - {test: cotal/journal.TestKilledAndFrozenDrivers}
      - {language: "the entries, and the failure L5010"}
