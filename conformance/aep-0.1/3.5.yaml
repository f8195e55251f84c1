section: "3.5"
title: "WebSocket (duplex)"
sentences:
  - id: "3.5-001"
    digest: "ae77af647064"
    must: MUST
    words: "hello comes first"
    answers:
      - {client: "closes after any other first frame", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "3.5-002"
    digest: "484c36fad827"
    must: MUST
    words: "no binary frames"
    answers:
      - {client: "answers with an error and closes", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "3.5-003"
    digest: "9ea1c8c22e26"
    must: only
    words: "commands need a socket"
    answers:
      - {client: "refuses a command by POST", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
      - {departure: a-nats-connection-may-carry-commands}
  - id: "3.5-004"
    digest: "b0e616b4958b"
    must: SHOULD
    words: "closing has the delivered positions"
    answers:
      - {client: "sends closing before it ends a socket", of: service}
      - {test: broker/aep/socket.TestSocket}
      - {departure: the-closing-frame-is-bounded}
  - id: "3.5-005"
    digest: "867214588776"
    must: MUST NOT
    words: "closing may never come"
    answers:
      - {client: "keeps its own positions", of: caller, stranger: "the client of this module uses no WebSocket"}
  - id: "3.5-006"
    digest: "4123a77d6d11"
    must: RECOMMENDED
    words: "liveness of a socket"
    answers:
      - {client: "pings every 30 s, closes after three", of: service}
      - {test: broker/aep/socket.TestSocket}
