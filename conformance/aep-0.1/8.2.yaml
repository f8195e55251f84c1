section: "8.2"
title: "Identity layers"
sentences:
  - id: "8.2-001"
    digest: "fbc7ef3fcc98"
    must: REQUIRED
    words: "agent, source and instance name the speaker"
    answers:
      - {client: "needs agent and source; names its instance", of: service}
      - {invariant: E001}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/socket.TestSocket}
      - {client: "gives instance in hello", of: endpoint, stranger: "the endpoint also accepts a hello without it"}
  - id: "8.2-002"
    digest: "81ce5fc9a96f"
    must: OPTIONAL
    words: "signed identity can be left out"
    answers:
      - {states: "no card is verified"}
