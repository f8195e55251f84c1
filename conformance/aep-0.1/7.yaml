section: "7"
title: "Resume contract (all consuming bindings)"
sentences:
  - id: "7-001"
    digest: "9c40f0f10bbc"
    must: only
    words: "epochs are the emitter's"
    answers:
      - {client: "serves stored bytes; orders by their epoch", of: service}
      - {test: broker/aep/endpoint.TestEndpoint}
      - {test: broker/aep/subscription.TestReplay}
