section: "6.4"
title: "Capture ceiling at subscribe"
sentences:
  - id: "6.4-001"
    digest: "a288669ead90"
    must: MAY
    words: "a subscriber can ask for less"
    answers:
      - {client: "applies the lower of two ceilings", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.4-002"
    digest: "3808116bd0e9"
    must: MUST
    words: "events are cut to the ceiling, never raised"
    answers:
      - {client: "cuts what is above", of: service}
      - {row: SEE-METADATA}
      - {row: SEE-REDACTED}
      - {invariant: E011}
      - {test: wire/aep.TestCut}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
      - {test: internal/dev/test/spacetest.TestAEPNative}
  - id: "6.4-003"
    digest: "184f79a018a2"
    must: never
    words: "full is cut to metadata, not to redacted"
    answers:
      - {client: "does not redact", of: service}
      - {row: SEE-REDACTED}
      - {test: wire/aep.TestCut}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
