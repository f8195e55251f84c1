section: "6"
title: "The `attr-match` filter dialect"
sentences:
  - id: "6-001"
    digest: "5e90e70b5ac3"
    must: REQUIRED
    words: "the one filter dialect"
    answers:
      - {client: "filters by attr-match", of: service}
      - {test: wire/aep.TestFilterFixtures}
      - {test: broker/aep/endpoint.TestEndpoint}
