section: "13.13"
title: "Plane ownership (the sealed-scanner claim)"
sentences:
  - id: "13.13-001"
    digest: "877b6c283564"
    must: never
    words: "one row names the plane's holder"
    answers:
      - {row: PLANE-PUT}
      - {invariant: C274}
      - {invariant: C332}
      - {invariant: C334}
      - {resource: auth, setting: deny_delete}
      - {resource: auth, setting: deny_purge}
      - {test: claim.TestReleaseOrder}
      - {test: claim.TestRowNamesOnlyTheScanners}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: claim.TestDamagedClaim}
      - {test: claim.TestFrozenHolder}
  - id: "13.13-002"
    digest: "14334e6765af"
    must: never
    words: "the barrier alone writes it, exactly"
    answers:
      - {row: PLANE-PUT}
      - {invariant: C274}
      - {test: compile.TestControlProfiles}
  - id: "13.13-003"
    digest: "2823c1203095"
    must: only
    words: "the barrier itself is not in the row"
    answers:
      - {test: claim.TestRowNamesOnlyTheScanners}
  - id: "13.13-004"
    digest: "8846fb9dfe61"
    must: Only
    words: "the winner makes the scanners"
    answers:
      - {test: claim.TestTwoAtOnce}
      - {row: SCAN-AUTH}
      - {row: SCAN-RECORDS}
  - id: "13.13-005"
    digest: "d71f2f4d8d97"
    must: never
    words: "scanner credentials stay in memory"
    answers:
      - {profile: auth-scanner}
      - {profile: records-scanner}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: internal/core/mint/fixtures.TestCoverage}
      - {decision: "docs/design/compiler.md#lifetimes"}
      - {residual: SEALED-SCAN}
  - id: "13.13-006"
    digest: "92c793f2ef90"
    must: only
    words: "reclaiming looks at liveness"
    answers:
      - {test: claim.TestFrozenHolder}
      - {test: claim.TestReclaimNeedsTwoGone}
  - id: "13.13-007"
    digest: "2355c6b71e9b"
    must: only
    words: "both connections must be proven gone"
    answers:
      - {invariant: C407}
      - {residual: PLANE-SEIZE}
      - {test: claim.TestReclaimNeedsTwoGone}
      - {test: evictor.TestPlaneLiveness}
      - {test: claim.TestFrozenHolder}
      - {row: LEDGER-EVICT}
      - {departure: the-evictor-is-its-own-service}
  - id: "13.13-008"
    digest: "c255f9b283cc"
    must: ONLY
    words: "gone counts on a single server alone"
    answers:
      - {test: claim.TestLongServerFrozenDeadRestarted}
      - {check: D040}
      - {test: doctor.TestLiveProof}
      - {test: evict.TestDeadServerRefuses}
      - {test: evict.TestLeafNodeRefuses}
      - {test: evict.TestLongGatewayRefuses}
      - {departure: the-claim-works-on-a-cluster}
  - id: "13.13-009"
    digest: "003f4822d45c"
    must: Only
    words: "a bad page spoils the whole sweep"
    answers:
      - {client: "delivery: counts well-formed pages", of: service}
      - {test: evict.TestPages}
      - {test: evictor.TestIncompleteScanIsUnknown}
  - id: "13.13-010"
    digest: "e834ec7d7220"
    must: never
    words: "each sweep has an inbox of its own"
    answers:
      - {row: OWN-INBOX}
      - {client: "delivery: uses a nonce per sweep", of: service}
      - {test: evict.TestFindOnlyObserves}
  - id: "13.13-011"
    digest: "3e4cb3a69654"
    must: never
    words: "the claim is checked around each scan"
    answers:
      - {row: LEDGER-GET}
      - {test: claim.TestClaimIsReadAroundScans}
  - id: "13.13-012"
    digest: "6d795a46fd0e"
    must: never
    words: "close the scanners, then the row"
    answers:
      - {test: claim.TestReleaseOrder}
  - id: "13.13-013"
    digest: "94fd066fb5f4"
    must: never
    words: "three refusals, three wordings"
    answers:
      - {test: claim.TestThreeMessages}
  - id: "13.13-014"
    digest: "c474224f55de"
    must: never
    words: "an unreadable claim is left alone"
    answers:
      - {test: claim.TestDamagedClaim}
  - id: "13.13-015"
    digest: "1821018b5340"
    must: never
    words: "a foreign pidfile is not taken"
    answers:
      - {test: api.TestSocket}
      - {departure: a-socket-replaces-the-pidfile}
  - id: "13.13-016"
    digest: "38293582b47b"
    must: only
    words: "the pidfile excludes nothing by itself"
    answers:
      - {row: PLANE-PUT}
      - {invariant: C274}
