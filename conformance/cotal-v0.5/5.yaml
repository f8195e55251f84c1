section: "5"
title: "Envelopes"
sentences:
  - id: "5-001"
    digest: "4137b01e1395"
    must: MUST
    words: "id is required, unique, and the JetStream message id"
    answers:
      - {client: "sender: sets a new id", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-002"
    digest: "4137b01e1395"
    must: MUST
    words: "ts is required, in milliseconds"
    answers:
      - {client: "sender: sets the time", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-003"
    digest: "4137b01e1395"
    must: MUST
    words: "space is required"
    answers:
      - {client: "sender: names the space", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-004"
    digest: "4137b01e1395"
    must: MUST
    words: "from is required, with id, name and optional role"
    answers:
      - {client: "sender: names itself", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-005"
    digest: "fe56c1cf71a5"
    must: never
    words: "mentions wake peers within their ACL and replace no routing field"
    answers:
      - {client: "fan-out: copies to mentioned, authorized agents", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {test: wire.TestValidateMessage}
      - {planeless: "the delivery service logs in through the plane, so a mention produces no durable copy"}
  - id: "5-006"
    digest: "4137b01e1395"
    must: MUST
    words: "parts is required"
    answers:
      - {client: "sender: sets the parts", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-007"
    digest: "c5c360e3cc9a"
    must: MUST
    words: "an artifact is identified by its SHA-256 in lower case"
    answers:
      - {test: wire.TestArtifactDigest}
      - {client: "sender: hashes the artifact's bytes", of: caller, stranger: "the program that owns the bytes computes the digest"}
  - id: "5-008"
    digest: "036356145623"
    must: MUST NOT
    words: "an artifact's size is not trusted, and its bytes are verified"
    answers:
      - {test: wire.TestArtifactDigest}
      - {client: "receiver: verifies the bytes that it fetches", of: caller, stranger: "cotalctl fetches no artifact; the text defines no transport"}
  - id: "5-009"
    digest: "1da3bf54be72"
    must: MUST
    words: "the payload's sender is compared with the subject's"
    answers:
      - {client: "receiver: compares the two senders", of: caller}
      - {test: wire.TestReceive}
      - {test: cotal.TestChat}
  - id: "5-010"
    digest: "55d6a80c68bc"
    must: MUST
    words: "a wrong or missing sender, or a bad subject, is rejected for good"
    answers:
      - {client: "receiver: rejects and terminates", of: caller}
      - {test: wire.TestReceive}
      - {test: cotal.TestChat}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "5-011"
    digest: "c4e59cf18666"
    must: MUST
    words: "unknown fields are skipped"
    answers:
      - {client: "receiver: skips unknown fields", of: caller}
      - {test: wire.TestUnknownFields}
      - {test: cotal.TestMessagesOfPeers}
      - {test: cotal.TestPresenceOfPeers}
  - id: "5-012"
    digest: "ec2b961e8e4e"
    must: MUST
    words: "unsupported extension parts are skipped"
    answers:
      - {client: "receiver: skips unknown parts", of: caller}
      - {test: wire.TestReceive}
      - {test: cotal.TestMessagesOfPeers}
  - id: "5-013"
    digest: "da95d0b4ef1b"
    must: MUST
    words: "a message stays within max_payload"
    answers:
      - {client: "sender: refuses a message that is too large", of: caller}
      - {test: cotal.TestChat}
  - id: "5-014"
    digest: "2b01d3615cc2"
    must: MUST
    words: "the published JSON Schema decides a message's shape"
    answers:
      - {test: wire.TestSampleMessages}
      - {test: cotal.TestSentMessages}
      - {test: wire.TestParts}
      - {decision: "conformance/departures.md#message-types-follow-the-published-schema-5"}
  - id: "5-015"
    digest: "c1f7a72268d2"
    must: never
    words: "all three kinds of invalid message are terminated"
    answers:
      - {client: "receiver: terminates invalid messages", of: caller}
      - {test: wire.TestReceive}
      - {test: cotal.TestChat}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "5-016"
    digest: "70956104bd3c"
    must: row
    words: "channel routes a multicast"
    answers:
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-017"
    digest: "f3635904a5a4"
    must: row
    words: "to routes a unicast"
    answers:
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-018"
    digest: "eb5d8aea2e40"
    must: row
    words: "toService routes an anycast"
    answers:
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "5-019"
    digest: "cf0e319dafb4"
    must: row
    words: "replyTo is optional and names an earlier message"
    answers:
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestChat}
  - id: "5-020"
    digest: "9f9db6c5ea11"
    must: row
    words: "contextId is optional and names a conversation"
    answers:
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestChat}
  - id: "5-021"
    digest: "3c8db05b2f23"
    must: row
    words: "the reason for a subject that cannot be parsed"
    answers:
      - {test: wire.TestReceive}
      - {test: wire.TestFixedValues}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "5-022"
    digest: "48c28101c498"
    must: row
    words: "the reason for an absent or different sender"
    answers:
      - {test: wire.TestReceive}
      - {test: wire.TestFixedValues}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "5-023"
    digest: "3530313180e9"
    must: row
    words: "the reason for a payload that is not JSON"
    answers:
      - {test: wire.TestReceive}
      - {test: wire.TestFixedValues}
      - {test: cotal.TestInvalidMessagesAreTerminated}
