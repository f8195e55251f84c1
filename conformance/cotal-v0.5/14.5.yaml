section: "14.5"
title: "Answers, notices, migrations"
sentences:
  - id: "14.5-001"
    digest: "36375d9bfd03"
    must: only
    words: "an answer is created once, before its token"
    answers:
      - {kind: answer}
      - {row: RUN-ANSWERS}
      - {invariant: C271}
      - {residual: RUN-FORGE}
      - {client: "driver: files answers with expected revision", of: endpoint}
      - {test: cotal/journal.TestAnswers}
      - {test: compile.TestControlProfiles}
      - {test: cotal/journal.TestStoredShapes}
      - {language: "the handler that presents the token after filing the answer"}
  - id: "14.5-002"
    digest: "01f4bfe18462"
    must: REQUIRED
    words: "a run's settle names its answer"
    answers:
      - {client: "run handler: refuses a settle without it", of: endpoint}
      - {test: cotal/journal.TestAnswers}
  - id: "14.5-003"
    digest: "0ace57939340"
    must: never
    words: "the answerer is not who presents it"
    answers:
      - {client: "driver: records the answerer", of: endpoint}
      - {test: cotal/journal.TestAnswers}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.5-004"
    digest: "d9d758bc56c7"
    must: only
    words: "a notice, in two halves"
    answers:
      - {kind: notice}
      - {row: RUN-RECORDS}
      - {invariant: C271}
      - {client: "driver: creates specs once", of: endpoint}
      - {test: cotal/journal.TestNotices}
      - {test: compile.TestControlProfiles}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.5-005"
    digest: "bf5f363d370d"
    must: only
    words: "its fact is bounded, its consumption recorded once"
    answers:
      - {row: RUN-RECORDS}
      - {invariant: C271}
      - {client: "driver: checks the bound before writing", of: endpoint}
      - {test: cotal/journal.TestNotices}
      - {test: cotal/journal.TestStoredShapes}
      - {language: "the form and the bound of a decision record"}
  - id: "14.5-006"
    digest: "f385a30228a0"
    must: MUST
    words: "a notice is rendered, not sent to a channel"
    answers:
      - {language: "turns, and how a notice is rendered"}
  - id: "14.5-007"
    digest: "80c5e003e352"
    must: only
    words: "a migration, in two halves"
    answers:
      - {kind: migration}
      - {row: RUN-RECORDS}
      - {invariant: C271}
      - {client: "driver: creates both halves once", of: endpoint}
      - {test: cotal/journal.TestMigrations}
      - {test: compile.TestControlProfiles}
      - {test: cotal/journal.TestStoredShapes}
  - id: "14.5-008"
    digest: "3634d83f40a4"
    must: never
    words: "a migration leaves the journal alone"
    answers:
      - {invariant: C255}
      - {row: RUN-RECORDS}
