section: "3.1"
title: "JSONL (stdio / file)"
sentences:
  - id: "3.1-001"
    digest: "85750a1aab9b"
    must: MUST
    words: "one write for each line"
    answers:
      - {client: "writes a line at once", of: endpoint}
      - {test: wire/aep.TestWriterWritesALineAtOnce}
  - id: "3.1-002"
    digest: "8a63d481db2a"
    must: only
    words: "a growing file can be followed"
    answers:
      - {client: "waits for the rest of a line", of: caller}
      - {test: wire/aep.TestReaderFollowsAGrowingFile}
  - id: "3.1-003"
    digest: "f2f0f43317bb"
    must: RECOMMENDED
    words: "a folder per agent, a file per session"
    answers:
      - {client: "aep replay --out writes that layout", of: endpoint}
      - {script: aep_terminal}
  - id: "3.1-004"
    digest: "6c295af05231"
    must: MUST
    words: "another version is skipped, with one report"
    answers:
      - {client: "skips such lines", of: caller}
      - {test: wire/aep.TestReader}
      - {script: aep_files}
