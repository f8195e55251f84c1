section: "6.2"
title: "Matching rules"
sentences:
  - id: "6.2-001"
    digest: "7b2f38f30bc0"
    must: never
    words: "five attributes cannot be filtered"
    answers:
      - {client: "refuses these keys", of: service}
      - {test: wire/aep.TestFilterFixtures}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "6.2-002"
    digest: "3dcaba29aef9"
    must: never
    words: "they do not count as extensions either"
    answers:
      - {client: "refuses these keys", of: service}
      - {test: wire/aep.TestFilterFixtures}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.2-003"
    digest: "3caee6b2b44c"
    must: MUST
    words: "a bad key refuses the filter"
    answers:
      - {client: "answers invalid-filter", of: service}
      - {test: wire/aep.TestFilterFixtures}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
