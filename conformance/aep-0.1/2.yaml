section: "2"
title: "Frames versus Events (WebSocket vocabulary)"
sentences:
  - id: "2-001"
    digest: "493b25b73ab6"
    must: MUST
    words: "an unknown frame has no effect"
    answers:
      - {client: "skips frames that it does not know", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "2-002"
    digest: "3044260a2092"
    must: never
    words: "a frame stays on its socket, and out of history"
    answers:
      - {client: "keeps refusals out of the log", of: service}
      - {test: broker/aep/socket.TestSocket}
