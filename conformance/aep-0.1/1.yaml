section: "1"
title: "Binding classes and lifecycle surface"
sentences:
  - id: "1-001"
    digest: "f7ff9775659e"
    must: only
    words: "JSONL has no lifecycle"
    answers:
      - {states: "introduces the table of classes"}
  - id: "1-002"
    digest: "6c6478d5d412"
    must: MUST
    words: "filter and resume on each consuming binding"
    answers:
      - {client: "filters and resumes", of: caller}
      - {test: broker/aep/client.TestClient}
      - {test: wire/aep.TestFilterFixtures}
      - {script: aep_files}
