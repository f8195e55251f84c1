section: "12"
title: "Conformance"
sentences:
  - id: "12-001"
    digest: "67d9af46b40f"
    must: MUST
    words: "what a conforming client does"
    answers:
      - {states: "introduces a list"}
  - id: "12-002"
    digest: "0d94203969d2"
    must: only
    words: "one principal everywhere; the user key names the inbox alone"
    answers:
      - {row: OWN-INBOX}
      - {client: "client: keeps principal and key apart", of: caller}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestOwnPresence}
      - {test: cotal.TestLoginKeepsItsPrincipal}
      - {test: compile.TestAppendixB}
  - id: "12-003"
    digest: "c20f0969f5fd"
    must: only
    words: "a client sends as itself"
    answers:
      - {invariant: C101}
      - {invariant: C102}
      - {invariant: C103}
      - {client: "sender: puts its principal in the subject", of: caller}
      - {test: cotal.TestSentMessages}
      - {test: spacetest.TestConforming}
      - {test: compile.TestAppendixB}
  - id: "12-004"
    digest: "a0aee3fcf96c"
    must: MUST NOT
    words: "a forged sender or a malformed owner is not delivered"
    answers:
      - {client: "receiver: checks the sender and its owner", of: caller}
      - {test: wire.TestReceive}
      - {test: wire.TestParseVectors}
      - {test: wire.TestOpenMode}
      - {test: cotal.TestChat}
      - {departure: the-owner-local-is-accepted}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "12-005"
    digest: "be4d957e9e45"
    must: only
    words: "acknowledge what was handled, terminate what is invalid"
    answers:
      - {client: "receiver: acknowledges after handling, terminates invalid messages", of: caller}
      - {test: cotal.TestChat}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "12-006"
    digest: "3b05566a6b34"
    must: only
    words: "heartbeats go to the agent's own key"
    answers:
      - {row: PRESENCE-PUT}
      - {invariant: C104}
      - {client: "agent: sends heartbeats under its own id", of: caller}
      - {test: cotal.TestOwnPresence}
      - {test: wire.TestFixedValues}
      - {test: spacetest.TestConforming}
      - {test: compile.TestAppendixB}
  - id: "12-007"
    digest: "8a1219fcb897"
    must: only
    words: "a join needs no service, and depends on the broker's answer"
    answers:
      - {row: CHAT-LIVE}
      - {client: "agent: waits for acceptance, handles late refusals", of: caller}
      - {test: cotal.TestRefusedJoin}
      - {test: cotal.TestChatWithoutServices}
  - id: "12-008"
    digest: "bd2b8abdf4a3"
    must: never
    words: "a join without a membership is reported as live"
    answers:
      - {client: "agent: reports the missing backstop", of: caller}
      - {test: cotal.TestChatWithoutServices}
  - id: "12-009"
    digest: "e52bac712a5c"
    must: only
    words: "parsing a subject does not check its owner"
    answers:
      - {test: wire.TestSplitOnly}
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "12-010"
    digest: "b9fc981fe368"
    must: MUST
    words: "an old alias parses, but is dropped"
    answers:
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "12-011"
    digest: "d9a6df0a1360"
    must: MUST NOT
    words: "vector: the retired control subject"
    answers:
      - {invariant: C130}
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
      - {test: compile.TestSoleHolders}
      - {test: audit.TestShippedContracts}
  - id: "12-012"
    digest: "d46fce115359"
    must: MUST
    words: "vector: a user key in the owner's place"
    answers:
      - {test: wire.TestParseVectors}
      - {test: wire.TestOpenMode}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
  - id: "12-013"
    digest: "3b5018ad3818"
    must: only
    words: "the sample of a direct message"
    answers:
      - {test: wire.TestSampleMessages}
  - id: "12-014"
    digest: "691e2d23de02"
    must: item
    words: "messages are JSON, stored under their id"
    answers:
      - {client: "sender: publishes through JetStream with the id", of: caller}
      - {test: cotal.TestSentMessages}
  - id: "12-015"
    digest: "0e5ac46ed66f"
    must: item
    words: "one routing field in each message"
    answers:
      - {client: "sender: sets one routing field", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestSentMessages}
  - id: "12-016"
    digest: "c212528aead1"
    must: item
    words: "the subject gives the delivery kind"
    answers:
      - {client: "receiver: reads the kind from the subject", of: caller}
      - {test: wire.TestKindFromSubject}
      - {test: cotal.TestMessagesOfPeers}
  - id: "12-017"
    digest: "df3d490bb3b8"
    must: item
    words: "the inbox prefix is set first"
    answers:
      - {row: OWN-INBOX}
      - {client: "client: sets its inbox prefix when connecting", of: caller}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestLoginKeepsItsPrincipal}
  - id: "12-018"
    digest: "8e5afafdaaaf"
    must: item
    words: "unknown fields are skipped"
    answers:
      - {client: "receiver: skips unknown fields", of: caller}
      - {test: wire.TestUnknownFields}
      - {test: cotal.TestMessagesOfPeers}
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestDeliveryClasses}
  - id: "12-019"
    digest: "02109d7343ae"
    must: item
    words: "the class comes from the configuration, on every path"
    answers:
      - {client: "agent: resolves the class from the registry", of: caller}
      - {test: wire.TestResolve}
      - {test: cotal.TestDeliveryClasses}
      - {test: cotal.TestMembershipsFollowTheClass}
      - {test: feed.TestFeed}
  - id: "12-020"
    digest: "7f2c755b121d"
    must: item
    words: "catch up from durable copies, and drop duplicates"
    answers:
      - {client: "receiver: catches up, yields each message once", of: caller}
      - {test: cotal.TestChat}
      - {test: cotal.TestDeliveryClasses}
      - {planeless: "the delivery service logs in through the plane, so no durable copies are made; a join reports the missing backstop"}
  - id: "12-021"
    digest: "058a9271a516"
    must: item
    words: "history and durable copies respect the present ACL"
    answers:
      - {row: CHAT-HISTORY}
      - {row: READER-ACL-GET}
      - {row: MEMBERS-GET}
      - {client: "delivery: authorizes each copy before the handoff", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {decision: "conformance/departures.md#earlier-messages-arrive-after-a-leave-7-8"}
      - {test: cotal.TestCopyOfDroppedChannel}
  - id: "12-022"
    digest: "ac3727d006fc"
    must: row
    words: "vector: a channel's subject"
    answers:
      - {test: wire.TestParseVectors}
  - id: "12-023"
    digest: "74ab28187d53"
    must: row
    words: "vector: a direct message's subject"
    answers:
      - {test: wire.TestParseVectors}
  - id: "12-024"
    digest: "63c67267985e"
    must: row
    words: "vector: a role's subject"
    answers:
      - {test: wire.TestParseVectors}
  - id: "12-025"
    digest: "a658db31f442"
    must: row
    words: "vector: a chat subject without a channel"
    answers:
      - {test: wire.TestParseVectors}
      - {test: cotal.TestSubjectsThatAreNotDelivered}
