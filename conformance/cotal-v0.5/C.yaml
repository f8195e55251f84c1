section: "C"
title: "Normative references"
sentences:
  - id: "C-001"
    digest: "7ad0be5e29e7"
    must: row
    words: "the reference for the key words"
    answers:
      - {states: "cites another document"}
  - id: "C-002"
    digest: "513fd589daf3"
    must: row
    words: "the reference for JSON"
    answers:
      - {states: "cites another document"}
  - id: "C-003"
    digest: "b2700e5d4392"
    must: row
    words: "the reference for base32"
    answers:
      - {states: "cites another document"}
  - id: "C-004"
    digest: "9bbe363f1b4d"
    must: row
    words: "the reference for Ed25519"
    answers:
      - {states: "cites another document"}
  - id: "C-005"
    digest: "0de8726e52a8"
    must: row
    words: "the reference for canonical JSON"
    answers:
      - {states: "cites another document"}
  - id: "C-006"
    digest: "8a146726b605"
    must: row
    words: "the reference for ECMAScript"
    answers:
      - {states: "cites another document"}
  - id: "C-007"
    digest: "acf8cab0bade"
    must: row
    words: "the reference for the NATS protocol and JetStream"
    answers:
      - {states: "cites another document"}
  - id: "C-008"
    digest: "4ad3302f350a"
    must: row
    words: "the reference for NATS JWTs and nkeys"
    answers:
      - {states: "cites another document"}
