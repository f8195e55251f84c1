section: "19"
title: "Conformance"
sentences:
  - id: "19-001"
    digest: "c851bfb7dddd"
    must: item 1
    words: "the chain's instructions, effects and events; the reference chain stands in for a real one"
    answers:
      - {test: refchain.TestRejections}
      - {test: refchain.TestNewRecords}
      - {test: refchain.TestUpdates}
      - {test: refchain.TestBilling}
      - {test: refchain.TestEvents}
      - {test: refchain.TestRandomModel}
      - {test: wire/cbqs.TestEndpoints}
      - {decision: "docs/design/cbqs.md#the-reference-chain"}
  - id: "19-002"
    digest: "68ea34f2e48b"
    must: item 2
    words: "all 27 gas vectors, on the reference chain"
    answers:
      - {test: refchain.TestGasVectors}
      - {test: refchain.TestMalformedCostsNothing}
  - id: "19-003"
    digest: "2e320525c76c"
    must: item 3
    words: "the codec, version bytes and signed preimages"
    answers:
      - {test: wire/cbqs.TestLayout}
      - {test: wire/cbqs.TestRoundTrip}
      - {test: wire/cbqs.TestSizes}
      - {test: wire/cbqs.TestSigningRegistry}
      - {test: wire/cbqs.TestInstructionBytes}
      - {test: wire/cbqs.TestStrictSignatures}
      - {decision: "docs/design/cbqs.md#the-wire-format"}
      - {open: "the round trip through the authors' codec was not run: we found no public copy of it and no byte vectors. Only sizes are compared"}
  - id: "19-004"
    digest: "a096247e2fb9"
    must: item 4
    words: "sessions: outage, stale snapshot, replayed proof, foreign session id, expiry, revocation"
    answers:
      - {test: cbqsd.TestConformSevenChecks}
      - {test: cbqsd.TestConformSessions}
      - {test: cbqsd.TestConformSilentChain}
      - {test: cbqsd.TestSocketDeadlines}
      - {decision: "docs/design/cbqs.md#the-websocket"}
  - id: "19-005"
    digest: "58d50c3d5b5c"
    must: item 5
    words: "leases, subscriptions, scopes, attempts, immutable fields, precedence"
    answers:
      - {test: cbqsd.TestConformLeases}
      - {test: cbqsd.TestConformRequests}
      - {test: cbqsd.TestConformPrecedence}
      - {test: broker/cbqs/group.TestModel}
      - {decision: "docs/design/cbqs.md#groups-and-rates"}
      - {departure: deliveryterminal-comes-before-leasestale}
  - id: "19-006"
    digest: "bd1d3738aff3"
    must: item 6
    words: "durable before the answer; the chain of receipts; three verdicts"
    answers:
      - {test: cbqsd.TestConformStalledCommit}
      - {test: cbqsd.TestConformCheckpoints}
      - {test: cbqsd.TestConformKeyRotation}
      - {test: wire/cbqs.TestVerdicts}
      - {test: wire/cbqs.TestBlame}
      - {test: processes.TestCBQSKilled}
      - {resource: LOG}
      - {departure: only-signatures-put-the-blame-on-the-provider}
  - id: "19-007"
    digest: "689ddac92e67"
    must: item 7
    words: "what a client may dial"
    answers:
      - {client: "checks each address, follows no redirect", of: caller}
      - {test: wire/cbqs/dial.TestRanges}
      - {test: wire/cbqs/dial.TestConnect}
      - {test: wire/cbqs/dial.TestClient}
      - {test: broker/cbqs/client.TestRefusalComesBeforeAnyConnection}
      - {test: broker/cbqs/client.TestNoRedirectIsFollowed}
  - id: "19-008"
    digest: "0a160f27339e"
    must: item 8
    words: "all else that a client sees: suspension, retention, rates, limits, credit, codes, probes"
    answers:
      - {test: cbqsd.TestConformSuspension}
      - {test: cbqsd.TestConformRetention}
      - {test: cbqsd.TestConformRates}
      - {test: cbqsd.TestConformLimits}
      - {test: cbqsd.TestConformRequests}
      - {test: cbqsd.TestConformCodes}
      - {test: cbqsd.TestSocket}
      - {test: cbqsd.TestSocketSlowConsumer}
      - {test: cbqsd.TestSocketDeliveredRate}
      - {test: cbqsd.TestServeThroughASilentDay}
      - {test: cbqsd.TestConformStalledCommit}
      - {test: broker/cbqs/chain.TestOnlyRefreshesThatStopMakeItUnready}
      - {decision: "docs/design/cbqs.md#groups-and-rates"}
      - {decision: "docs/design/cbqs.md#the-websocket"}
      - {departure: a-subscription-without-room-waits}
      - {departure: open-records-are-limited}
      - {departure: a-connection-starts-at-the-upgrade}
      - {departure: deliveryterminal-comes-before-leasestale}
      - {decision: "conformance/departures.md#getcursorprogress-has-tag-19-cip-39-111"}
  - id: "19-009"
    digest: "8cf66a66d2af"
    must: item 9
    words: "a crash leaves a record with its receipt, or nothing"
    answers:
      - {test: processes.TestCBQSKilled}
      - {test: processes.TestCBQSFrozenWriter}
      - {test: broker/cbqs/store.TestTornBatchGetsAReceipt}
      - {decision: "docs/design/cbqs.md#one-log"}
      - {open: "processes are killed; no test cuts the power"}
  - id: "19-010"
    digest: "d5a402378e84"
    must: item 10
    words: "genesis, version bytes and the store's marker"
    answers:
      - {test: refchain.TestGenesis}
      - {test: refchain.TestMalformedCostsNothing}
      - {test: refchain.TestDamagedStateFailsClosed}
      - {test: cbqsd.TestServeRefusesAStoreWithoutTheMarker}
  - id: "19-011"
    digest: "8705a894289c"
    must: item A
    words: "the interval of refreshes"
    answers:
      - {client: "reads the chain on time", of: service}
      - {test: broker/cbqs/chain.TestTheIntervalIsTheChains}
      - {test: cbqsd.TestConformSessions}
  - id: "19-012"
    digest: "a8eb7c785642"
    must: item B
    words: "an honest height for a new session"
    answers:
      - {client: "reports the height that it read", of: service}
      - {test: cbqsd.TestConformSessions}
  - id: "19-013"
    digest: "c28f225c5606"
    must: item C
    words: "one snapshot for a request"
    answers:
      - {open: "no test shows it. A request is admitted by one snapshot; retention, the delivered rate and the receipt use the latest"}
  - id: "19-014"
    digest: "6402971f3bd5"
    must: item D
    words: "session ids, challenges and leases cannot be guessed"
    answers:
      - {client: "draws them, or their key, from crypto/rand", of: service}
      - {test: broker/cbqs/group.TestHandles}
      - {test: cbqsd.TestConformSessions}
  - id: "19-015"
    digest: "aa2f00398047"
    must: item E
    words: "no lane id or group id is used twice"
    answers:
      - {client: "stores both high-water marks", of: service}
      - {test: broker/cbqs/queue.TestStateKeepsItsMarks}
      - {test: cbqsd.TestConformCheckpoints}
  - id: "19-016"
    digest: "cce17a79a45c"
    must: item F
    words: "no subscription starves"
    answers:
      - {client: "serves subscriptions in turn", of: service}
      - {test: cbqsd.TestSocket}
  - id: "19-017"
    digest: "7f7830409743"
    must: item G
    words: "an honest height in a receipt"
    answers:
      - {client: "signs the height that it read", of: service}
      - {test: cbqsd.TestConformSilentChain}
      - {test: cbqsd.TestConformKeyRotation}
  - id: "19-018"
    digest: "acad0c1fe452"
    must: item H
    words: "bounds come before allocation"
    answers:
      - {client: "caps lengths while it decodes", of: service}
      - {test: wire/cbqs.TestClaimedLengthAllocatesNothing}
      - {test: broker/cbqs/socket.TestLargeMessagesGetTheCodecsAnswer}
  - id: "19-019"
    digest: "7646d59a97f6"
    must: item I
    words: "payloads are opaque"
    answers:
      - {client: "only hashes, stores and returns them", of: service}
      - {test: cbqsd.TestConformCheckpoints}
  - id: "19-020"
    digest: "b302bda1cd85"
    must: item J
    words: "data that must outlive the provider has a copy"
    answers:
      - {client: "keeps a copy", of: caller, stranger: "only the application knows what it must not lose"}
