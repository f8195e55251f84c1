section: "3"
title: "Subject layout"
sentences:
  - id: "3-001"
    digest: "310d9d7792a4"
    must: MUST NOT
    words: "sanitized tokens are one-way, not names to show"
    answers:
      - {client: "reader: never turns a token into a name", of: caller}
      - {test: cotal.TestChat}
      - {departure: invalid-names-are-refused}
  - id: "3-002"
    digest: "7a7fccf58770"
    must: MUST
    words: "the kind says where the sender stands"
    answers:
      - {test: wire.TestParseVectors}
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
  - id: "3-003"
    digest: "0ba802994061"
    must: only
    words: "sender suffix is forge-locked by the grant"
    answers:
      - {row: CHAT-POST}
      - {row: DM-SEND}
      - {row: ANYCAST-SEND}
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "3-004"
    digest: "b767d9e47b91"
    must: MUST
    words: "another shape has no sender and is no delivery"
    answers:
      - {test: wire.TestParseVectors}
      - {test: wire.TestNoSender}
      - {test: wire.TestSurfaceable}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "3-005"
    digest: "32e0d87ac32f"
    must: only
    words: "parsing splits and judges no owner"
    answers:
      - {test: wire.TestSplitOnly}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "3-006"
    digest: "db006ae871f5"
    must: only
    words: "wildcards survive as whole segments of patterns"
    answers:
      - {test: wire.TestChannels}
      - {grammar: channel}
      - {departure: a-channel-cannot-end-in-a-star}
      - {test: cotal.TestChat}
      - {script: compile_bad_input}
  - id: "3-007"
    digest: "e3550a86bc53"
    must: only
    words: "the tail wildcard ends a pattern"
    answers:
      - {test: wire.TestChannels}
      - {grammar: channel}
      - {test: cotal.TestChat}
      - {script: compile_bad_input}
  - id: "3-008"
    digest: "f5c226c59e81"
    must: MUST
    words: "no wildcard in what is published to"
    answers:
      - {test: wire.TestChannels}
      - {residual: JUNK-TOKEN}
      - {client: "publisher: sends to concrete subjects", of: caller}
      - {test: cotal.TestChat}
  - id: "3-009"
    digest: "05c35ae6ad40"
    must: MUST NOT
    words: "system prefixes are not for applications"
    answers:
      - {client: "application: publishes below the prefix of its space", of: caller}
      - {test: wire.TestReserved}
      - {test: cotal.TestChat}
      - {test: cotal.TestSentMessages}
  - id: "3-010"
    digest: "70c60fdda8e2"
    must: row
    words: "the subject of a channel message"
    answers:
      - {row: CHAT-POST}
      - {resource: CHAT, setting: subjects}
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSentMessages}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "3-011"
    digest: "7fe9f18ee2e9"
    must: row
    words: "the subject of a direct message"
    answers:
      - {row: DM-SEND}
      - {resource: DM, setting: subjects}
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSentMessages}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "3-012"
    digest: "05a37d7b9f51"
    must: row
    words: "the subject of a message to a role"
    answers:
      - {row: ANYCAST-SEND}
      - {resource: TASK, setting: subjects}
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSentMessages}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "3-013"
    digest: "f50427a3e4aa"
    must: row
    words: "where the control surface has its subjects"
    answers:
      - {states: "refers to §13.2"}
  - id: "3-014"
    digest: "5037fb1f144f"
    must: row
    words: "trace subjects are set aside"
    answers:
      - {states: "reserves a subject"}
