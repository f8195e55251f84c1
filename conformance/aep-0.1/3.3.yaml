section: "3.3"
title: "SSE (consume)"
sentences:
  - id: "3.3-001"
    digest: "60384a2d539a"
    must: MUST
    words: "Last-Event-ID resumes its session"
    answers:
      - {client: "replays after the position", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/subscription.TestReplay}
  - id: "3.3-002"
    digest: "40b698cca31c"
    must: SHOULD
    words: "from wins over Last-Event-ID"
    answers:
      - {client: "resumes by triples or the cursor", of: caller}
      - {client: "prefers from", of: service}
      - {test: broker/aep/client.TestClient}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.3-003"
    digest: "9067d5f2ab91"
    must: MUST
    words: "a comment announces lost history"
    answers:
      - {client: "writes the comment first", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "3.3-004"
    digest: "d6b3981b8955"
    must: SHOULD
    words: "heartbeat of a stream"
    answers:
      - {client: "pings every 15 s", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
