section: "7"
title: "Channels"
sentences:
  - id: "7-001"
    digest: "943912824bc3"
    must: MUST
    words: "a new space stores its default class; a local one is durable"
    answers:
      - {resource: channels, setting: initial}
      - {row: PROV-CHANNELS-PUT}
      - {test: cotal.TestDefaultClassIsStored}
  - id: "7-002"
    digest: "7d9a260e239f"
    must: never
    words: "a public space defaults to live, and clients can read that"
    answers:
      - {resource: channels, setting: initial}
      - {row: AGENT-CHANNELS-GET}
      - {test: cotal.TestDefaultClassIsStored}
      - {test: cotal.TestDeliveryClasses}
  - id: "7-003"
    digest: "d82dd7d6da03"
    must: MUST
    words: "join, fan-out, history and membership follow one configuration"
    answers:
      - {test: wire.TestResolve}
      - {test: cotal.TestDeliveryClasses}
      - {test: cotal.TestMembershipsFollowTheClass}
      - {test: feed.TestFeed}
  - id: "7-004"
    digest: "177ecb021a35"
    must: MUST NOT
    words: "every path resolves the class in the same way"
    answers:
      - {client: "agent: resolves the class from the registry", of: caller}
      - {client: "fan-out: resolves the class from the registry", of: service}
      - {test: cotal.TestDeliveryClasses}
      - {test: cotal.TestMembershipsFollowTheClass}
      - {test: feed.TestFeed}
  - id: "7-005"
    digest: "fe25b53830c9"
    must: MUST
    words: "an agent joins channels that it may read"
    answers:
      - {row: CHAT-LIVE}
      - {test: cotal.TestChat}
      - {test: delivery.TestDelivery}
      - {test: compile.TestAppendixB}
  - id: "7-006"
    digest: "7616961f6d5c"
    must: MUST
    words: "the broker refuses any other join"
    answers:
      - {row: CHAT-LIVE}
      - {test: cotal.TestRefusedJoin}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "7-007"
    digest: "81916a82f2a2"
    must: MUST NOT
    words: "wildcards are for read ACLs, not for posting"
    answers:
      - {row: CHAT-LIVE}
      - {client: "sender: refuses a wildcard channel", of: caller}
      - {test: wire.TestValidateMessage}
      - {test: cotal.TestChat}
  - id: "7-008"
    digest: "7db92a56fa50"
    must: never
    words: "a live join works while the services are down"
    answers:
      - {row: CHAT-LIVE}
      - {test: cotal.TestChatWithoutServices}
  - id: "7-009"
    digest: "0193ac4b6fe1"
    must: MUST
    words: "a join counts once accepted, and ends if refused later"
    answers:
      - {client: "agent: waits for acceptance, handles late refusals", of: caller}
      - {test: cotal.TestRefusedJoin}
  - id: "7-010"
    digest: "ac055b820f29"
    must: only
    words: "the read ACL bounds history"
    answers:
      - {row: CHAT-HISTORY}
      - {invariant: C860}
      - {test: cotal.TestChat}
      - {test: compile.TestAppendixB}
  - id: "7-011"
    digest: "e65a6400b2f8"
    must: MUST
    words: "secrets do not belong in channels"
    answers:
      - {client: "sender: keeps confidential content out of channels", of: caller, stranger: "the author of a message decides what is confidential"}
  - id: "7-012"
    digest: "711450ecb9ac"
    must: MUST NOT
    words: "membership is a record that the agent cannot write"
    answers:
      - {row: MEMBERS-PUT}
      - {invariant: C120}
      - {client: "delivery: records and authorizes each membership", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {test: compile.TestSoleHolders}
      - {departure: membership-begins-at-activation}
  - id: "7-013"
    digest: "ed3f1fa164b7"
    must: MUST
    words: "each durable copy is checked against ACL and membership"
    answers:
      - {row: READER-ACL-GET}
      - {row: MEMBERS-GET}
      - {client: "delivery: authorizes each copy before the handoff", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {decision: "conformance/departures.md#earlier-messages-arrive-after-a-leave-7-8"}
      - {test: cotal.TestCopyOfDroppedChannel}
  - id: "7-014"
    digest: "67ff6f3968fb"
    must: MUST NOT
    words: "sending does not require membership"
    answers:
      - {row: CHAT-POST}
      - {test: cotal.TestSentMessages}
      - {test: cotal.TestChat}
  - id: "7-015"
    digest: "745249b6d78a"
    must: only
    words: "messages outside the membership are in the history alone"
    answers:
      - {client: "delivery: copies between the two cursors", of: service}
      - {test: delivery.TestDelivery}
      - {test: cotal.TestChat}
      - {departure: membership-begins-at-activation}
  - id: "7-016"
    digest: "4f9a5bf77d8d"
    must: only
    words: "a durable join needs both steps, and a late refusal undoes it"
    answers:
      - {client: "agent: leaves after a late refusal", of: caller}
      - {test: cotal.TestRefusedJoin}
      - {test: cotal.TestChatWithoutServices}
  - id: "7-017"
    digest: "1a92740e50a4"
    must: MUST NOT
    words: "without a membership the join is live, and says so"
    answers:
      - {client: "agent: reports the missing backstop", of: caller}
      - {test: cotal.TestChatWithoutServices}
  - id: "7-018"
    digest: "2cc7a428cf2c"
    must: never
    words: "the missing backstop is always reported"
    answers:
      - {client: "agent: reports the missing backstop", of: caller}
      - {test: cotal.TestChatWithoutServices}
  - id: "7-019"
    digest: "6edcb716144d"
    must: row
    words: "a channel's replay overrides the default"
    answers:
      - {test: wire.TestResolve}
      - {test: cotal.TestDeliveryClasses}
      - {script: cotal_verbs}
  - id: "7-020"
    digest: "3b482ea2ec58"
    must: row
    words: "replayWindow limits the replay"
    answers:
      - {test: wire.TestResolve}
      - {test: wire.TestResolveRefuses}
      - {test: cotal.TestChat}
      - {script: cotal_verbs}
      - {test: cotal.TestReplayWindowUnits}
  - id: "7-021"
    digest: "c51d3a31961b"
    must: row
    words: "a channel's class overrides the default"
    answers:
      - {test: wire.TestResolve}
      - {test: wire.TestResolveRefuses}
      - {test: cotal.TestDeliveryClasses}
      - {script: cotal_verbs}
  - id: "7-022"
    digest: "d1d075dccffe"
    must: row
    words: "a description has at most 200 characters"
    answers:
      - {test: wire.TestResolveRefuses}
      - {script: cotal_verbs}
  - id: "7-023"
    digest: "4e273c8dbaad"
    must: row
    words: "instructions have at most 2000 characters"
    answers:
      - {test: wire.TestResolveRefuses}
      - {script: cotal_verbs}
