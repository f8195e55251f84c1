section: "3.2"
title: "HTTP POST (emit)"
sentences:
  - id: "3.2-001"
    digest: "1c4dcbcc669f"
    must: REQUIRED
    words: "a POST names its version"
    answers:
      - {client: "refuses a POST without the header", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.2-002"
    digest: "c28c04b8a1d0"
    must: MUST
    words: "426 lists the versions"
    answers:
      - {client: "answers 426 with that body", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.2-003"
    digest: "277240f5bce5"
    must: MAY
    words: "how a bad batch is refused"
    answers:
      - {client: "refuses it whole, with the line's index", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.2-004"
    digest: "1ffc65d57861"
    must: SHOULD
    words: "a retry keeps the ids"
    answers:
      - {client: "sends the same bytes again", of: endpoint}
      - {test: broker/aep/client.TestClient}
  - id: "3.2-005"
    digest: "36826423c582"
    must: only
    words: "no event in headers"
    answers:
      - {client: "refuses other content types and empty bodies", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
