section: "A"
title: "Reference implementation map"
sentences:
  - id: "A-001"
    digest: "53486575d2a3"
    must: row
    words: "the reference's source files for identity"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-002"
    digest: "6504b9822798"
    must: row
    words: "the reference's source files for subjects"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-003"
    digest: "f6e82bf076d6"
    must: row
    words: "the reference's source files for envelopes, presence and channels"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-004"
    digest: "c98955a5ab04"
    must: row
    words: "the reference's source files for streams"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-005"
    digest: "e133d04d94f5"
    must: row
    words: "the reference's source files for security"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-006"
    digest: "11a7ab8c091f"
    must: row
    words: "the reference's source files for join links"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-007"
    digest: "0e76a32e2707"
    must: row
    words: "the reference's source files for the control surface"
    answers:
      - {states: "locates the reference implementation's code"}
  - id: "A-008"
    digest: "813d61bca400"
    must: row
    words: "the reference's source files for workflow runs"
    answers:
      - {states: "locates the reference implementation's code"}
