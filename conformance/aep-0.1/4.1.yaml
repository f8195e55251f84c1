section: "4.1"
title: "The `roster` frame (WS)"
sentences:
  - id: "4.1-001"
    digest: "664518452852"
    must: only
    words: "why the roster exists"
    answers:
      - {states: "a reason"}
  - id: "4.1-002"
    digest: "f11a810fa89f"
    must: MUST NOT
    words: "ask for a roster where it is advertised"
    answers:
      - {client: "checks the capability first", of: caller, stranger: "the client of this module uses no WebSocket"}
  - id: "4.1-003"
    digest: "bb651334e9e7"
    must: REQUIRED
    words: "a roster request has an id"
    answers:
      - {client: "echoes the id", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4.1-004"
    digest: "a7ef6346ec30"
    must: never
    words: "the roster needs a subscriber's rights"
    answers:
      - {client: "refuses emitters; lists only visible parties", of: service}
      - {row: SEE-CLAIMS}
      - {test: broker/aep/socket.TestSocket}
      - {test: internal/dev/test/spacetest.TestAEPNative}
  - id: "4.1-005"
    digest: "2c727cddcdb3"
    must: REQUIRED
    words: "the members of an entry"
    answers:
      - {client: "copies them from hello", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4.1-006"
    digest: "88b48ae34d9a"
    must: MUST NOT
    words: "nothing is added to an entry"
    answers:
      - {client: "leaves out what was not declared", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4.1-007"
    digest: "13c135839181"
    must: never
    words: "two claims on a session both show"
    answers:
      - {client: "lists each claim", of: service}
      - {test: broker/aep/socket.TestSocket}
      - {departure: the-roster-has-only-visible-sessions}
  - id: "4.1-008"
    digest: "783d2ed14072"
    must: MUST NOT
    words: "no claim is preferred"
    answers:
      - {client: "refuses the command as ambiguous", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4.1-009"
    digest: "fb435b0714fd"
    must: never
    words: "a roster may be out of date"
    answers:
      - {states: "a description"}
  - id: "4.1-010"
    digest: "264bc71c02a8"
    must: MAY
    words: "asking again is allowed"
    answers:
      - {client: "answers each request", of: service}
      - {test: broker/aep/socket.TestSocket}
  - id: "4.1-011"
    digest: "992655064c39"
    must: only
    words: "no content in a roster"
    answers:
      - {client: "sends only identity and declarations", of: service}
      - {test: broker/aep/socket.TestSocket}
