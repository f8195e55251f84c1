section: "14.3"
title: "The run record"
sentences:
  - id: "14.3-001"
    digest: "7f1947b788a3"
    must: only
    words: "a run's record has two halves and one writer"
    answers:
      - {kind: run}
      - {row: RUN-RECORDS}
      - {invariant: C271}
      - {test: cotal/journal.TestRunRecord}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
  - id: "14.3-002"
    digest: "0e8667dacac4"
    must: only
    words: "the spec's four fields are written once"
    answers:
      - {client: "driver: creates the spec once", of: endpoint}
      - {test: cotal/journal.TestStoredSpec}
      - {test: cotal/journal.TestRunRecord}
  - id: "14.3-003"
    digest: "58467c666696"
    must: MUST
    words: "a resume reads the pins and refuses other values"
    answers:
      - {client: "driver: compares the caller's pins on resume", of: endpoint}
      - {test: cotal/journal.TestStoredSpec}
      - {test: cotal/journal.TestRunRecord}
      - {language: "running the program under the stored pins"}
  - id: "14.3-004"
    digest: "71574425607e"
    must: never
    words: "a replayed program keeps its original start time"
    answers:
      - {test: cotal/journal.TestRunRecord}
      - {language: "the program's clock, which starts at the pinned time"}
  - id: "14.3-005"
    digest: "45c2599b5652"
    must: never
    words: "pins hold actual values, not a reference to defaults"
    answers:
      - {test: cotal/journal.TestStoredSpec}
      - {test: cotal/journal.TestRunRecord}
      - {language: "the interpreter's defaults, which it resolves before the start"}
  - id: "14.3-006"
    digest: "93bcbe83cdff"
    must: MUST
    words: "an id cannot be started twice"
    answers:
      - {client: "driver: refuses an existing spec", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
  - id: "14.3-007"
    digest: "7fb8ef1ba405"
    must: only
    words: "a fork's spec names no parent"
    answers:
      - {test: cotal/journal.TestStoredSpec}
      - {language: "running a fork from part of a journal"}
  - id: "14.3-008"
    digest: "c08fee85a7a2"
    must: never
    words: "new fields need a new revision"
    answers:
      - {states: "binds a future specification"}
  - id: "14.3-009"
    digest: "44de465f2971"
    must: MUST
    words: "journalHigh reveals a lost tail, and stops the resume"
    answers:
      - {client: "driver: writes and checks journalHigh", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
      - {test: cotal/journal.TestReplay}
      - {test: cotal/journal.TestStoredShapes}
