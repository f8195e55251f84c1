section: "8"
title: "NATS + JetStream binding"
sentences:
  - id: "8-001"
    digest: "c159d3fd9f99"
    must: only
    words: "dm_ durable: bound by its agent, made by another"
    answers:
      - {row: DM-BIND}
      - {row: PROV-DM-DURABLE}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C861}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "8-002"
    digest: "8e80b78e2061"
    must: never
    words: "dm_ durable starts behind the activation frontier"
    answers:
      - {consumer: dmD, setting: start}
      - {lifecycle: principal}
      - {test: provision.TestLifecycle}
      - {test: provision.TestDurableThatStartsEarlier}
      - {test: matrix.TestStatedConsumers}
      - {test: cotal.TestSentMessages}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
  - id: "8-003"
    digest: "c159d3fd9f99"
    must: only
    words: "svc_ durable: bound by the role, made by another"
    answers:
      - {row: TASK-BIND}
      - {row: PROV-SVC-DURABLE}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C862}
      - {script: principal}
      - {test: compile.TestAppendixB}
  - id: "8-004"
    digest: "b4638b697cd4"
    must: never
    words: "successor sees neither the backlog nor the gap"
    answers:
      - {consumer: dmD, setting: start}
      - {consumer: dlvD, setting: filter}
      - {test: provision.TestFrontierSurvives}
      - {row: FRONTIER-PUT}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: cotal.TestChat}
  - id: "8-005"
    digest: "0c241c22c787"
    must: never
    words: "per-instance durable state carries the lifecycle"
    answers:
      - {consumer: dmD, setting: name}
      - {consumer: dlvD, setting: name}
      - {consumer: chatHistD, setting: name}
      - {row: PROV-ACL-PUT}
      - {row: DEPROV-ACL-PUT}
      - {lifecycle: principal}
      - {test: matrix.TestConsumerNamesAreInjective}
      - {script: principal}
      - {client: "delivery: keys membership rows by lifecycle", of: service}
      - {test: cotal.TestChat}
      - {test: cotal.TestHistoryConsumer}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "8-006"
    digest: "06594b620a29"
    must: MUST NOT
    words: "backstop entry stays until the member confirms its copy"
    answers:
      - {consumer: reader, setting: ack}
      - {consumer: dlvD, setting: ack}
      - {resource: DLV, setting: retention}
      - {client: "delivery: acknowledges once the copy is stored", of: service}
      - {test: delivery.TestKilled}
      - {test: matrix.TestStatedConsumers}
      - {invariant: C876}
      - {decision: "conformance/departures.md#how-long-messages-are-stored-4-8"}
  - id: "8-007"
    digest: "c7af941330c0"
    must: never
    words: "dropped or left channels are not surfaced"
    answers:
      - {row: READER-ACL-GET}
      - {row: MEMBERS-GET}
      - {invariant: C863}
      - {client: "delivery: checks ACL and membership per copy", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {invariant: C120}
      - {invariant: C121}
      - {decision: "conformance/departures.md#earlier-messages-arrive-after-a-leave-7-8"}
      - {test: cotal.TestCopyOfDroppedChannel}
  - id: "8-008"
    digest: "7cf1ca22d0a8"
    must: MUST
    words: "the checked read is not the agent's own"
    answers:
      - {row: READER-BIND}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C400}
      - {test: compile.TestAppendixB}
      - {test: delivery.TestDelivery}
      - {test: compile.TestSoleHolders}
  - id: "8-009"
    digest: "6da775b0fd6e"
    must: MUST
    words: "deliveries go through JetStream with the message id"
    answers:
      - {resource: CHAT, setting: subjects}
      - {resource: DM, setting: subjects}
      - {resource: TASK, setting: subjects}
      - {client: "publisher: sets the header to its id", of: caller}
      - {test: cotal.TestChat}
      - {script: demo}
      - {test: cotal.TestSentMessages}
  - id: "8-010"
    digest: "211f7855ce2f"
    must: only
    words: "live reading alone left the durable path"
    answers:
      - {row: CHAT-LIVE}
      - {script: demo}
      - {test: compile.TestAppendixB}
      - {test: cotal.TestChat}
  - id: "8-011"
    digest: "33025be05259"
    must: MUST
    words: "acknowledge what was surfaced, term what is invalid"
    answers:
      - {consumer: dmD, setting: ack}
      - {consumer: dlvD, setting: ack}
      - {consumer: svcD, setting: ack}
      - {test: wire.TestReceive}
      - {client: "receiver: acknowledges after surfacing, terms invalid messages", of: caller}
      - {test: cotal.TestChat}
      - {test: matrix.TestStatedConsumers}
      - {test: cotal.TestInvalidMessagesAreTerminated}
  - id: "8-012"
    digest: "5d3bb823b91c"
    must: MUST NOT
    words: "no Direct Get on DM and TASK"
    answers:
      - {resource: DM, setting: allow_direct}
      - {resource: TASK, setting: allow_direct}
      - {resource: DM, setting: protect}
      - {resource: TASK, setting: protect}
      - {test: compile.TestSoleHolders}
      - {test: matrix.TestStatedStores}
  - id: "8-013"
    digest: "02c48992a2b2"
    must: only
    words: "the derived feed has one writer and two readers"
    answers:
      - {row: FEED-PUT}
      - {row: OBSERVE-MEMBERSHIP-WATCH}
      - {invariant: C124}
      - {invariant: C381}
      - {row: OBSERVE-MEMBERSHIP-INFO}
      - {row: OBSERVE-MEMBERSHIP-WATCH-INFO}
  - id: "8-014"
    digest: "355b35845ebd"
    must: ONLY
    words: "the feed is for display and decides nothing"
    answers:
      - {invariant: C124}
      - {invariant: C381}
      - {row: READER-ACL-GET}
      - {row: MEMBERS-GET}
      - {residual: DISPLAY-FORGE}
  - id: "8-015"
    digest: "6e2b86b166c8"
    must: row
    words: "the settings of CHAT"
    answers:
      - {resource: CHAT, setting: subjects}
      - {resource: CHAT, setting: retention}
      - {resource: CHAT, setting: storage}
      - {resource: CHAT, setting: max_msgs_per_subject}
      - {resource: CHAT, setting: discard}
      - {resource: CHAT, setting: allow_direct}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
  - id: "8-016"
    digest: "dd891563371f"
    must: row
    words: "the settings of DM"
    answers:
      - {resource: DM, setting: subjects}
      - {resource: DM, setting: retention}
      - {resource: DM, setting: storage}
      - {resource: DM, setting: allow_direct}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
      - {decision: "conformance/departures.md#how-long-messages-are-stored-4-8"}
  - id: "8-017"
    digest: "16ff9e718d1f"
    must: row
    words: "the settings of TASK"
    answers:
      - {resource: TASK, setting: subjects}
      - {resource: TASK, setting: retention}
      - {resource: TASK, setting: storage}
      - {resource: TASK, setting: allow_direct}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
  - id: "8-018"
    digest: "a8e70a3703ff"
    must: row
    words: "a history read has a short-lived consumer for one channel"
    answers:
      - {consumer: chatHistD, setting: name}
      - {consumer: chatHistD, setting: ephemeral}
      - {consumer: chatHistD, setting: ack}
      - {row: CHAT-HISTORY}
      - {row: READER-HISTORY}
      - {test: subject.TestJ2}
      - {test: compile.TestAppendixB}
      - {test: matrix.TestStatedConsumers}
      - {test: cotal.TestHistoryConsumer}
      - {test: cotal.TestChat}
  - id: "8-019"
    digest: "059e59877010"
    must: row
    words: "presence expires after six seconds"
    answers:
      - {resource: presence, setting: ttl}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
  - id: "8-020"
    digest: "2f1ee9821999"
    must: row
    words: "the registry never expires"
    answers:
      - {resource: channels, setting: ttl}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
  - id: "8-021"
    digest: "74e43cd59fab"
    must: row
    words: "the membership feed never expires"
    answers:
      - {resource: membership, setting: ttl}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStatedStores}
