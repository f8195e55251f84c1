section: "10"
title: "Connection and onboarding"
sentences:
  - id: "10-001"
    digest: "f9cc331b0ab4"
    must: MUST
    words: "the inbox prefix comes from the connection's id"
    answers:
      - {row: OWN-INBOX}
      - {client: "client: sets its inbox prefix when connecting", of: caller}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestLoginKeepsItsPrincipal}
  - id: "10-002"
    digest: "92957b3c5c48"
    must: never
    words: "the authority, not the client, assigns a connection's lifecycle UID"
    answers:
      - {invariant: C105}
      - {test: plane.TestExchange}
      - {test: plane.TestLoginNeedsTheCurrentRoot}
      - {test: broker/cotal.TestRefusalsWriteNothing}
      - {planeless: "there is no exchange, so no login token has a lifecycle UID from the ledger"}
  - id: "10-003"
    digest: "b7da4fa1ca33"
    must: MUST
    words: "the ledger entry precedes the token, and each login checks it"
    answers:
      - {client: "plane: writes the entry first, checks logins", of: service}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: plane.TestExchange}
      - {test: plane.TestLoginNeedsTheCurrentRoot}
      - {test: internal/login/service.TestStoreThatDenies}
      - {test: internal/login/rows.TestLongLeaderStallsAndThaws}
      - {planeless: "there is no exchange and no credential ledger"}
  - id: "10-004"
    digest: "0b2f8e81fe40"
    must: never
    words: "all tokens of an incarnation name one root"
    answers:
      - {client: "plane: reuses the root's id", of: service}
      - {test: broker/cotal.TestRootLastsForAnIncarnation}
      - {test: plane.TestLoginNeedsTheCurrentRoot}
      - {planeless: "there is no exchange and no credential ledger"}
  - id: "10-005"
    digest: "2ecea28945ad"
    must: only
    words: "an active entry that the head does not name is refused"
    answers:
      - {client: "plane: compares the credential with the head", of: service}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: plane.TestLoginNeedsTheCurrentRoot}
      - {planeless: "there is no exchange and no credential ledger"}
  - id: "10-006"
    digest: "003a530080b0"
    must: never
    words: "a new root needs a barrier"
    answers:
      - {client: "plane: replaces the root in a takeover", of: service}
      - {test: broker/cotal.TestRootLastsForAnIncarnation}
      - {planeless: "there is no exchange and no credential ledger"}
  - id: "10-007"
    digest: "007825378ec1"
    must: only
    words: "a person's token can name a view, checked at each login"
    answers:
      - {client: "plane: issues granted views to people", of: service}
      - {test: plane.TestExchange}
      - {test: plane.TestViewLogin}
      - {planeless: "there is no exchange and no credential ledger"}
      - {test: plane.TestEachViewGetsItsProfile}
