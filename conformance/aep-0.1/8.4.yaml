section: "8.4"
title: "Backpressure"
sentences:
  - id: "8.4-001"
    digest: "a54319668567"
    must: MAY
    words: "low severities can be shed"
    answers:
      - {client: "drops nothing: a slow reader catches up", of: service}
      - {test: broker/aep/endpoint.TestSleepers}
  - id: "8.4-002"
    digest: "5210f35202fa"
    must: MUST NOT
    words: "deliver or disconnect"
    answers:
      - {client: "delivers all, or ends the connection", of: service}
      - {test: broker/aep/endpoint.TestSleepers}
      - {test: broker/aep/socket.TestSocket}
  - id: "8.4-003"
    digest: "af522b9d4c04"
    must: MUST
    words: "an adapter's queue sheds low severities first, and counts"
    answers:
      - {client: "drops nothing: retries, then reports the failure", of: endpoint}
      - {test: broker/aep/client.TestClient}
      - {script: aep_terminal}
