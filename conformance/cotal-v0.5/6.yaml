section: "6"
title: "Presence and discovery"
sentences:
  - id: "6-001"
    digest: "4137b01e1395"
    must: MUST
    words: "presence requires a card"
    answers:
      - {client: "agent: writes its card", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-002"
    digest: "4137b01e1395"
    must: MUST
    words: "presence requires one of four statuses"
    answers:
      - {client: "agent: writes its status", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
      - {test: wire.TestFixedValues}
  - id: "6-003"
    digest: "c766b58de7d5"
    must: MUST
    words: "presence requires the lifecycle's UID"
    answers:
      - {client: "agent: writes its lifecycle UID", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-004"
    digest: "4137b01e1395"
    must: MUST
    words: "presence requires the time of the heartbeat"
    answers:
      - {client: "agent: writes the time", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-005"
    digest: "4137b01e1395"
    must: MUST
    words: "a card requires the id"
    answers:
      - {client: "agent: writes its principal as the id", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-006"
    digest: "4137b01e1395"
    must: MUST
    words: "a card requires a name"
    answers:
      - {client: "agent: writes its name", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-007"
    digest: "4137b01e1395"
    must: MUST
    words: "a card requires the kind agent or endpoint"
    answers:
      - {client: "agent: writes its kind", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
      - {test: wire.TestFixedValues}
  - id: "6-008"
    digest: "27ab9c253d47"
    must: only
    words: "meta is optional, and its reserved keys are for display"
    answers:
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestOwnPresence}
  - id: "6-009"
    digest: "61eea7c40e9a"
    must: MUST
    words: "a card requires the protocol version"
    answers:
      - {client: "agent: advertises version 0.4", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "6-010"
    digest: "58b11ec493db"
    must: MUST NOT
    words: "a peer without a version is older, and gets no endpoint calls"
    answers:
      - {test: wire.TestPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {decision: "conformance/departures.md#an-instance-needs-no-card-6-1311"}
  - id: "6-011"
    digest: "695bb8e49357"
    must: MUST
    words: "presence is rewritten every two seconds"
    answers:
      - {client: "agent: sends heartbeats", of: caller}
      - {test: cotal.TestOwnPresence}
      - {test: wire.TestFixedValues}
  - id: "6-012"
    digest: "ebfe17bc2ba4"
    must: MUST NOT
    words: "a running client does not report offline"
    answers:
      - {client: "agent: refuses the status offline", of: caller}
      - {test: cotal.TestChat}
      - {test: cotal.TestOwnPresence}
  - id: "6-013"
    digest: "3b51898bd74c"
    must: MUST
    words: "an old or deleted entry means that the peer is offline"
    answers:
      - {resource: presence, setting: ttl}
      - {client: "observer: checks timestamps and deletions", of: caller}
      - {test: cotal.TestPresenceOfPeers}
      - {test: wire.TestLiveness}
      - {test: wire.TestFixedValues}
  - id: "6-014"
    digest: "67f2d8a30613"
    must: MUST
    words: "an agent writes just the key that equals its card's id"
    answers:
      - {row: PRESENCE-PUT}
      - {invariant: C104}
      - {client: "agent: writes under its own id", of: caller}
      - {test: cotal.TestOwnPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: spacetest.TestConforming}
      - {test: compile.TestAppendixB}
  - id: "6-015"
    digest: "405c1ee4d41f"
    must: row
    words: "activity is optional free text"
    answers:
      - {test: cotal.TestOwnPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: wire.TestPresence}
  - id: "6-016"
    digest: "c1170da3edbe"
    must: row
    words: "attention is optional and advisory, and is reset"
    answers:
      - {test: wire.TestPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestAttention}
      - {decision: "conformance/departures.md#a-new-connection-publishes-no-attention-mode-6"}
      - {test: wire.TestFixedValues}
  - id: "6-017"
    digest: "0b5e314aa5ec"
    must: row
    words: "channelModes is optional and advisory, by concrete channel"
    answers:
      - {test: wire.TestPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: wire.TestFixedValues}
  - id: "6-018"
    digest: "eb3845a3a1c9"
    must: row
    words: "a card may have a role"
    answers:
      - {test: cotal.TestOwnPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: wire.TestPresence}
  - id: "6-019"
    digest: "8d2f01243ff9"
    must: row
    words: "a card may have a description"
    answers:
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestOwnPresence}
  - id: "6-020"
    digest: "28039707138b"
    must: row
    words: "a card may have tags"
    answers:
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestOwnPresence}
  - id: "6-021"
    digest: "b6904e276fce"
    must: row
    words: "a card may have skills"
    answers:
      - {test: wire.TestPresence}
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestOwnPresence}
