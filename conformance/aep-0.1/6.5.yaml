section: "6.5"
title: "Subscription frames (WS)"
sentences:
  - id: "6.5-001"
    digest: "b451e7e2a7b7"
    must: never
    words: "a bad request subscribes to nothing"
    answers:
      - {client: "refuses the whole request", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.5-002"
    digest: "b5ba71da0c9f"
    must: SHOULD
    words: "a refusal names its limit"
    answers:
      - {client: "says which limit", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.5-003"
    digest: "d52c475d5883"
    must: MUST NOT
    words: "socket and other subscriptions outlive a refusal"
    answers:
      - {client: "answers with an error frame", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.5-004"
    digest: "c39ad37f60a9"
    must: REQUIRED
    words: "several subscriptions on a socket"
    answers:
      - {client: "serves up to 64", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "6.5-005"
    digest: "6aa3f8d8bf5e"
    must: OPTIONAL
    words: "without from, live events alone"
    answers:
      - {client: "replays only when asked", of: service}
      - {test: broker/aep/socket.TestSocket}
