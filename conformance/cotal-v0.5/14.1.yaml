section: "14.1"
title: "Roles and identity"
sentences:
  - id: "14.1-001"
    digest: "e7a8e7e02b60"
    must: never
    words: "the driver mints each run's id; a fork gets a new one"
    answers:
      - {client: "driver: mints a new id for each run", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
      - {language: "running a fork from part of a journal"}
      - {decision: "conformance/departures.md#a-fork-does-not-name-its-parent-141-143"}
