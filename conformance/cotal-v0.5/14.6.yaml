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
      - {test: compile.TestControlProfiles}
  - id: "14.6-003"
    digest: "62d0783cac11"
    must: never
    words: "agents create no stream"
    answers:
      - {invariant: C120}
      - {invariant: C121}
      - {invariant: C123}
      - {invariant: C124}
      - {invariant: C125}
      - {invariant: C126}
      - {invariant: C128}
      - {invariant: C228}
      - {invariant: C229}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C250}
      - {invariant: C251}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C255}
      - {invariant: C272}
      - {invariant: C273}
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
      - {invariant: C863}
      - {invariant: C864}
      - {test: compile.TestSoleHolders}
