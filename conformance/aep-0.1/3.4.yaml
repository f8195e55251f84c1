section: "3.4"
title: "HTTP discovery document"
sentences:
  - id: "3.4-001"
    digest: "dc0ebcb2c12f"
    must: MUST
    words: "discovery at the URL of POST"
    answers:
      - {client: "serves the document", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.4-002"
    digest: "c4c687591f73"
    must: SHOULD
    words: "discovery at the well-known path"
    answers:
      - {client: "serves it there too", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.4-003"
    digest: "abac37d9903a"
    must: OPTIONAL
    words: "two members of discovery are needed"
    answers:
      - {client: "sends all members", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.4-004"
    digest: "9c4d12b34b35"
    must: MUST
    words: "new members of discovery do no harm"
    answers:
      - {client: "ignores what it does not know", of: caller, stranger: "the client of this module does not read discovery"}
