section: "14.7"
title: "Conformance (workflow runs)"
sentences:
  - id: "14.7-001"
    digest: "e27f7acfe347"
    must: MUST
    words: "what a conforming driver does"
    answers:
      - {states: "introduces a list"}
  - id: "14.7-002"
    digest: "65d8c0687e12"
    must: never
    words: "run ids are the driver's own, and new"
    answers:
      - {client: "driver: mints a new id for each run", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
  - id: "14.7-003"
    digest: "78883ae41085"
    must: never
    words: "appends are fenced, and a refused one stops the driver"
    answers:
      - {row: RUN-APPEND}
      - {invariant: C256}
      - {client: "driver: replays, activates, then appends behind fence", of: endpoint}
      - {test: cotal/journal.TestBarrier}
      - {test: cotal/journal.TestQueue}
      - {test: cotal/journal.TestReplay}
      - {departure: an-append-is-resent-after-error-10164}
  - id: "14.7-004"
    digest: "8903c123241e"
    must: only
    words: "answers, notices and migrations are filed once; notices are rendered"
    answers:
      - {row: RUN-RECORDS}
      - {row: RUN-ANSWERS}
      - {client: "driver: files records once, under derived ids", of: endpoint}
      - {test: cotal/journal.TestAnswers}
      - {test: cotal/journal.TestNotices}
      - {test: cotal/journal.TestMigrations}
      - {language: "turns, before which the driver renders notices"}
  - id: "14.7-005"
    digest: "50e54681f488"
    must: only
    words: "a driver has the grants of one takeover"
    answers:
      - {profile: run-driver}
      - {profile: run-records}
      - {row: RUN-APPEND}
      - {row: RUN-REPLAY}
      - {invariant: C256}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
  - id: "14.7-006"
    digest: "a95f08772eaa"
    must: item
    words: "programs are validated, and run under their pins"
    answers:
      - {test: cotal/journal.TestRunRecord}
      - {language: "a validator and an interpreter"}
  - id: "14.7-007"
    digest: "ccc951181759"
    must: item
    words: "an effect is journaled before and after it runs"
    answers:
      - {client: "driver: appends pending, performs, appends the outcome", of: endpoint}
      - {test: cotal/journal.TestPerform}
  - id: "14.7-008"
    digest: "e59ca150c9be"
    must: item
    words: "a replay checks ordinals, run, length, pins and version"
    answers:
      - {client: "driver: refuses damaged journals and other pins", of: endpoint}
      - {test: cotal/journal.TestReplay}
      - {test: cotal/journal.TestRunRecord}
