section: "4"
title: "The `hello` exchange (WS)"
sentences:
  - id: "4-001"
    digest: "a56fc5533288"
    must: REQUIRED
    words: "an emitter names its agent"
    answers:
      - {client: "refuses its hello otherwise", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4-002"
    digest: "0b322d964b91"
    must: MUST
    words: "a new capability does no harm"
    answers:
      - {client: "accepts any further key", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4-003"
    digest: "85cbfe9dac86"
    must: MAY
    words: "declarations are hints; rely on nothing undeclared"
    answers:
      - {client: "stores any category; routes only accepted commands", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4-004"
    digest: "83045256d547"
    must: MUST
    words: "an undeclared command is unsupported"
    answers:
      - {client: "refuses on the target's behalf", of: service}
      - {test: broker/aep/socket.TestSocket}
