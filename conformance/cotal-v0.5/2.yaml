section: "2"
title: "Identity"
sentences:
  - id: "2-001"
    digest: "016bd3a0e439"
    must: MUST
    words: "one principal in card, subjects, sender, presence key and durables"
    answers:
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
      - {invariant: C104}
      - {consumer: dmD, setting: name}
      - {consumer: dlvD, setting: name}
      - {client: "agent: uses its principal in every place", of: caller}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestOwnPresence}
      - {test: matrix.TestDurablesAreAsSpecified}
      - {test: cotal.TestHistoryConsumer}
  - id: "2-002"
    digest: "688ae14189bc"
    must: only
    words: "the user key decides the inbox and nothing else"
    answers:
      - {row: OWN-INBOX}
      - {test: cotal.TestSentMessages}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "2-003"
    digest: "c2fcf9ce5102"
    must: never
    words: "a login keeps its principal when it reconnects"
    answers:
      - {test: cotal.TestLoginKeepsItsPrincipal}
  - id: "2-004"
    digest: "2d1dad206c0c"
    must: MUST
    words: "the credential file decides who the client is"
    answers:
      - {client: "agent: takes its principal from the credential", of: caller}
      - {test: cotal.TestSentMessages}
  - id: "2-005"
    digest: "ac6f1eb42cfc"
    must: MUST
    words: "a configured principal has to equal the credential's"
    answers:
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
      - {invariant: C104}
      - {client: "agent: fails if its card names another", of: caller, stranger: "package cotal has no option that sets a principal or card"}
