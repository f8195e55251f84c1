section: "4"
title: "Delivery modes"
sentences:
  - id: "4-001"
    digest: "0c12f037d361"
    must: MUST
    words: "a message has one routing field"
    answers:
      - {client: "sender: sets one routing field", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "4-002"
    digest: "6d339ac11969"
    must: MUST
    words: "the subject, not the payload, gives the delivery kind"
    answers:
      - {client: "receiver: reads the kind from the subject", of: caller}
      - {test: wire.TestKindFromSubject}
      - {test: wire.TestDeliveryKind}
      - {test: cotal.TestMessagesOfPeers}
  - id: "4-003"
    digest: "df0e0369b52e"
    must: MUST
    words: "the channel's configuration gives the class"
    answers:
      - {client: "receiver: reads the class from the registry", of: caller}
      - {test: wire.TestResolve}
      - {test: cotal.TestDeliveryClasses}
  - id: "4-004"
    digest: "f7251339b156"
    must: MUST NOT
    words: "neither class is taken for granted"
    answers:
      - {client: "receiver: handles both classes", of: caller}
      - {test: cotal.TestDeliveryClasses}
  - id: "4-005"
    digest: "365dbd8ebf10"
    must: only
    words: "a live message reaches current subscribers and no others"
    answers:
      - {row: CHAT-LIVE}
      - {test: cotal.TestDeliveryClasses}
  - id: "4-006"
    digest: "a2cebc0431c4"
    must: MUST NOT
    words: "a mention respects the target's read ACL"
    answers:
      - {row: READER-ACL-GET}
      - {client: "fan-out: checks a mentioned agent's ACL", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
  - id: "4-007"
    digest: "104102420d0d"
    must: MUST
    words: "the live and the durable copy count as one"
    answers:
      - {client: "receiver: yields each message once", of: caller}
      - {test: cotal.TestChat}
  - id: "4-008"
    digest: "4da6d5582b16"
    must: MUST NOT
    words: "a known id does not authorize a later copy"
    answers:
      - {client: "delivery: authorizes every copy separately", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
  - id: "4-009"
    digest: "700e1e67aa55"
    must: MUST
    words: "durable copies make up for missed live messages"
    answers:
      - {client: "receiver: catches up from its durable", of: caller}
      - {test: cotal.TestChat}
      - {test: cotal.TestDeliveryClasses}
      - {planeless: "the delivery service logs in through the plane, so no durable copies are made; a join reports the missing backstop"}
  - id: "4-010"
    digest: "5949eb5ab26c"
    must: MUST
    words: "invalid messages are terminated and not tried again"
    answers:
      - {client: "receiver: terminates invalid messages", of: caller}
      - {test: wire.TestReceive}
      - {test: cotal.TestChat}
      - {test: cotal.TestInvalidMessagesAreTerminated}
      - {test: delivery.TestDelivery}
  - id: "4-011"
    digest: "ad0044ff9426"
    must: MUST NOT
    words: "no reliance on order between subjects"
    answers:
      - {client: "receiver: accepts messages in any order", of: caller}
      - {test: cotal.TestMessagesOfPeers}
      - {test: cotal.TestChat}
  - id: "4-012"
    digest: "1995f885dd25"
    must: row
    words: "multicast reaches all subscribers"
    answers:
      - {row: CHAT-POST}
      - {row: CHAT-LIVE}
      - {test: cotal.TestDeliveryClasses}
  - id: "4-013"
    digest: "120dc8a0ff34"
    must: row
    words: "unicast reaches the one recipient"
    answers:
      - {row: DM-SEND}
      - {row: DM-BIND}
      - {consumer: dmD, setting: filter}
      - {test: cotal.TestChat}
      - {test: matrix.TestDurablesAreAsSpecified}
      - {script: demo}
  - id: "4-014"
    digest: "4f11abd8d96f"
    must: row
    words: "anycast reaches one holder of the role"
    answers:
      - {row: ANYCAST-SEND}
      - {row: TASK-BIND}
      - {test: cotal.TestChat}
