section: "9"
title: "Adapter conformance guidance and capture redaction"
sentences:
  - id: "9-001"
    digest: "e1891c63cfcc"
    must: MUST
    words: "an adapter has a ceiling, by default metadata"
    answers:
      - {client: "lowers every event to it", of: endpoint}
      - {row: EMIT-REDACTED}
      - {row: EMIT-FULL}
      - {test: wire/aep.TestAdapter}
      - {test: broker/aep/hooks.TestReceiver}
      - {script: aep_files}
  - id: "9-002"
    digest: "7d1c777be769"
    must: SHOULD
    words: "a ceiling for each category"
    answers:
      - {client: "has attention at redacted by default", of: endpoint}
      - {test: wire/aep.TestAdapter}
      - {test: broker/aep/hooks.TestReceiver}
      - {script: aep_files}
      - {departure: requests-of-hooks-are-at-most-redacted}
  - id: "9-003"
    digest: "25ed68421dc5"
    must: MUST
    words: "a needed field is made from structure"
    answers:
      - {client: "writes a prompt without content", of: endpoint}
      - {test: wire/aep.TestCut}
      - {test: broker/aep/hooks.TestReceiver}
  - id: "9-004"
    digest: "d507334b1623"
    must: MUST NOT
    words: "no content in fields of metadata"
    answers:
      - {client: "keeps free text in gated fields", of: endpoint}
      - {test: wire/aep.TestLoweringKeepsItsPromises}
      - {test: broker/aep/hooks.TestReceiver}
  - id: "9-005"
    digest: "21f17f2ab8fb"
    must: MAY
    words: "more redaction is allowed"
    answers:
      - {states: "a permission for adapters"}
  - id: "9-006"
    digest: "e48a38bd9761"
    must: MUST
    words: "capture tells the truth"
    answers:
      - {client: "sets the level that it applied", of: endpoint}
      - {test: wire/aep.TestAdapter}
      - {test: broker/aep/hooks.TestReceiver}
  - id: "9-007"
    digest: "64f1b09bc494"
    must: SHOULD
    words: "plain identifiers"
    answers:
      - {client: "hashes any other id", of: endpoint}
      - {test: broker/aep/hooks.FuzzHook}
