section: "14.6"
title: "Driver grants"
sentences:
  - id: "14.6-001"
    digest: "ddca84b82f02"
    must: never
    words: "a driver's grants are one takeover's"
    answers:
      - {profile: run-driver}
      - {row: RUN-APPEND}
      - {row: RUN-REPLAY}
      - {consumer: wfjD, setting: name}
      - {invariant: C256}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
  - id: "14.6-002"
    digest: "ccc75472a280"
    must: never
    words: "none of them has a wildcard form"
    answers:
      - {row: RUN-APPEND}
      - {row: RUN-REPLAY}
      - {invariant: C255}
      - {invariant: C256}
      - {invariant: C294}
      - {invariant: C310}
      - {invariant: C311}
      - {invariant: C340}
      - {test: compile.TestControlProfiles}
  - id: "14.6-003"
    digest: "62d0783cac11"
    must: never
    words: "agents create no stream"
    answers:
      - {invariant: C152}
      - {test: compile.TestSoleHolders}
