section: "3"
title: "Subject layout"
sentences:
  - id: "3-001"
    digest: "310d9d7792a4"
    must: MUST NOT
    words: "sanitized tokens are one-way, not names to show"
    answers:
      - {decision: "docs/design/compiler.md#strict-parsing"}
      - {client: "reader: never turns a token into a name", of: caller}
      - {test: cotal.TestChat}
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
  - id: "3-004"
    digest: "b767d9e47b91"
    must: MUST
    words: "another shape has no sender and is no delivery"
    answers:
      - {test: wire.TestParseVectors}
      - {test: wire.TestNoSender}
      - {test: wire.TestSurfaceable}
  - id: "3-005"
    digest: "32e0d87ac32f"
    must: only
    words: "parsing splits and judges no owner"
    answers:
      - {test: wire.TestSplitOnly}
  - id: "3-006"
    digest: "db006ae871f5"
    must: only
    words: "wildcards survive as whole segments of patterns"
    answers:
      - {test: wire.TestChannels}
      - {grammar: channel}
  - id: "3-007"
    digest: "e3550a86bc53"
    must: only
    words: "the tail wildcard ends a pattern"
    answers:
      - {test: wire.TestChannels}
      - {grammar: channel}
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
      - {test: wire.TestReserved}
      - {client: "application: publishes below the prefix of its space", of: caller}
      - {test: cotal.TestChat}
