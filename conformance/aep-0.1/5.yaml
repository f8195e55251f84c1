section: "5"
title: "Replay buffers"
sentences:
  - id: "5-001"
    digest: "08fb43fe8e8c"
    must: MAY
    words: "the buffer's depth is advertised"
    answers:
      - {client: "states it in hello and discovery", of: service}
      - {resource: EVENTS}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
  - id: "5-002"
    digest: "8c624a24039a"
    must: MUST
    words: "lost history is announced"
    answers:
      - {client: "sends replay-exhausted, then the rest", of: service}
      - {test: broker/aep/subscription.TestReplay}
      - {test: broker/aep/socket.TestSocket}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "5-003"
    digest: "baf04264ebe5"
    must: MAY
    words: "replay of every session"
    answers:
      - {client: "replays all that the login may see", of: service}
      - {test: broker/aep/subscription.TestReplay}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
  - id: "5-004"
    digest: "28c2c93e8d20"
    must: never
    words: "all means what is still held"
    answers:
      - {client: "replays the buffers without a notice", of: service}
      - {test: broker/aep/subscription.TestReplay}
      - {test: broker/aep/endpoint.TestEndpoint}
  - id: "5-005"
    digest: "867ecc53cb6a"
    must: MAY
    words: "a consumer can try all and fall back"
    answers:
      - {states: "a permission for consumers"}
  - id: "5-006"
    digest: "b3ee14d1c4d6"
    must: MUST
    words: "a redelivery passes live, and replays once"
    answers:
      - {client: "drops duplicates only in a replay", of: service}
      - {resource: EVENTS, setting: duplicate_window}
      - {invariant: E041}
      - {test: broker/aep/subscription.TestReplay}
      - {test: broker/aep/socket.TestSocket}
      - {test: broker/aep/endpoint.TestEndpoint}
