section: "13.1"
title: "Lifecycle identity"
sentences:
  - id: "13.1-001"
    digest: "9214395f1ad0"
    must: never
    words: "an alias alone authorizes nothing"
    answers:
      - {invariant: C201}
      - {invariant: C202}
      - {invariant: C209}
      - {grammar: uid}
  - id: "13.1-002"
    digest: "b42460dda3c1"
    must: never
    words: "form, entropy and single use of a UID"
    answers:
      - {grammar: uid}
      - {lifecycle: principal}
      - {script: principal}
      - {test: broker/cotal.TestLifecycleUIDs}
      - {client: "minting authority: 128 random bits per UID", of: service}
  - id: "13.1-003"
    digest: "5f0ee7648359"
    must: never
    words: "a UID carries no order"
    answers:
      - {grammar: uid}
      - {kind: uid}
  - id: "13.1-004"
    digest: "597cbf138ef2"
    must: only
    words: "the UID is reserved before all else"
    answers:
      - {row: UID-PUT}
      - {kind: uid}
      - {invariant: C260}
      - {client: "minting authority: create-only write", of: service}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: rows.TestClosedSchemas}
      - {test: ledger.TestRefusedWrites}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: broker/cotal.TestLifecycleUIDs}
      - {test: broker/cotal.TestWhichRowsExpire}
      - {planeless: "`provision principal` begins a lifecycle without a reservation"}
  - id: "13.1-005"
    digest: "d2e12e2cb093"
    must: never
    words: "a reservation with a deletion marker"
    answers:
      - {kind: uid}
      - {residual: HEAD-REWRITE}
      - {client: "readers: refuse it as corruption", of: service}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
  - id: "13.1-006"
    digest: "7fa6d582f1c8"
    must: Only
    words: "mapping persisted before the entity is reachable"
    answers:
      - {row: HEAD-PUT}
      - {kind: lifecycle-head}
      - {client: "minting authority: reserve, map, then mint", of: service}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestRefusalsWriteNothing}
      - {test: rows.TestClosedSchemas}
      - {planeless: "`provision principal` writes no mapping"}
  - id: "13.1-007"
    digest: "d22cd9c67a29"
    must: MUST
    words: "owner and actor equal the key's"
    answers:
      - {client: "readers of a head compare key and value", of: service}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: rows.TestClosedSchemas}
      - {test: admission.TestMediator}
  - id: "13.1-008"
    digest: "390cec8a20eb"
    must: never
    words: "one takeover stamps the epoch it advanced"
    answers:
      - {row: HEAD-PUT}
      - {test: broker/cotal.TestLateAttemptsSpareTheSuccessor}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-009"
    digest: "14b1e18af255"
    must: only
    words: "the head is the one current mapping"
    answers:
      - {kind: lifecycle-head}
      - {row: HEAD-PUT}
      - {invariant: C260}
  - id: "13.1-010"
    digest: "f148c47d6bd1"
    must: only
    words: "the UID-suffixed key is audit"
    answers:
      - {kind: lifecycle}
      - {invariant: C260}
  - id: "13.1-011"
    digest: "e988bac05d9f"
    must: never
    words: "revision comes from the store"
    answers:
      - {client: "minter and readers: no revision from bodies", of: service}
      - {test: rows.TestClosedSchemas}
      - {test: admission.TestMediator}
  - id: "13.1-012"
    digest: "b704852e39d7"
    must: ONLY
    words: "one current state of three"
    answers:
      - {row: MAPPING-GET}
      - {client: "readers of a head: active alone is current", of: service}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: admission.TestMediator}
  - id: "13.1-013"
    digest: "5eecefcf9500"
    must: only
    words: "every currency check fails closed"
    answers:
      - {row: RECW-GET}
      - {row: COMMIT-RECORDS-GET}
      - {row: OBLIG-RECORDS-GET}
      - {row: MAPPING-GET}
      - {client: "their holders: no epoch unless active", of: service}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: admission.TestMediator}
      - {test: broker/services/records.TestWriters}
  - id: "13.1-014"
    digest: "3ed20a0c708b"
    must: only
    words: "activation is one head CAS"
    answers:
      - {row: HEAD-PUT}
      - {residual: HEAD-REWRITE}
      - {client: "minter: create, or CAS on a retired head", of: service}
      - {test: broker/cotal.TestTwoActivationsOfOneAlias}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestTwoSuccessorsOfOneAlias}
  - id: "13.1-015"
    digest: "e5acda6c302d"
    must: never
    words: "the loser burns its UID, deletes nothing"
    answers:
      - {kind: uid}
      - {test: broker/cotal.TestTwoActivationsOfOneAlias}
  - id: "13.1-016"
    digest: "7ed18210a081"
    must: never
    words: "no reactivation of a retired UID"
    answers:
      - {lifecycle: principal}
      - {script: principal}
      - {client: "lifecycle minter: retired is terminal", of: service}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-017"
    digest: "31a9a9b6e18e"
    must: only
    words: "a replacement takes a fresh UID"
    answers:
      - {lifecycle: principal}
      - {script: principal}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestLifecycleUIDs}
  - id: "13.1-018"
    digest: "a02d3d033f23"
    must: never
    words: "no recycling through the reservation"
    answers:
      - {kind: uid}
      - {residual: HEAD-REWRITE}
  - id: "13.1-019"
    digest: "bc23baff4e08"
    must: MUST
    words: "a superseded process stops, its commits fail"
    answers:
      - {row: RECW-GET}
      - {row: COMMIT-RECORDS-GET}
      - {client: "superseded process: stops serving", of: endpoint}
      - {test: cotal.TestEndOfCredentials}
      - {test: broker/services/commit.TestRestarts}
      - {test: broker/services/commit.TestSettle}
      - {test: broker/services/records.TestWriters}
  - id: "13.1-020"
    digest: "011366949033"
    must: only
    words: "egress carries the epoch, ingress none"
    answers:
      - {invariant: C221}
      - {invariant: C222}
      - {invariant: C223}
      - {invariant: C613}
      - {invariant: C225}
      - {residual: INGRESS-EPOCH}
  - id: "13.1-021"
    digest: "26057776bb0d"
    must: never
    words: "an unrevoked predecessor still consumes"
    answers:
      - {residual: INGRESS-EPOCH}
  - id: "13.1-022"
    digest: "633332ae92f4"
    must: only
    words: "takeover: freeze, revoke, evict, verify"
    answers:
      - {row: LEDGER-PUT}
      - {row: LEDGER-EVICT}
      - {row: OBSERVER-CONNZ}
      - {row: EVICT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
      - {test: broker/cotal.TestHandlesAcrossTakeoverAndRetirement}
      - {test: broker/cotal.TestLongEachServerFrozenAtEveryWrite}
      - {test: accounts.TestPush}
      - {test: evict.TestUnrevokedCredentialReturns}
      - {departure: the-evictor-is-its-own-service}
      - {departure: eviction-can-be-narrowed-by-tags}
  - id: "13.1-023"
    digest: "6a2009dc103f"
    must: only
    words: "epoch advances after verified eviction"
    answers:
      - {row: HEAD-PUT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
  - id: "13.1-024"
    digest: "ff144dae3509"
    must: only
    words: "a reply already under way"
    answers:
      - {states: "explains what the barrier ends"}
  - id: "13.1-025"
    digest: "c3fb98a5273d"
    must: MUST
    words: "no takeover without verified eviction"
    answers:
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
      - {test: broker/cotal.TestLongEachServerFrozenAtEveryWrite}
  - id: "13.1-026"
    digest: "0691c8c30f61"
    must: only
    words: "revocation covers what is recorded"
    answers:
      - {states: "the reason for the ledger"}
  - id: "13.1-027"
    digest: "32201a0f7a02"
    must: never
    words: "a ledger row holds the whole lineage"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestRedeemedHoldsExactlyTheGrants}
      - {test: rows.TestClosedSchemas}
      - {departure: eviction-can-be-narrowed-by-tags}
  - id: "13.1-028"
    digest: "fc5faf10f529"
    must: only
    words: "a redemption CASes each handle's gate"
    answers:
      - {row: LEDGER-PUT}
      - {row: LEDGER-GET}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestRevocationAtEveryWriteOfARedemption}
  - id: "13.1-029"
    digest: "9cf7c8a623f5"
    must: never
    words: "a redemption under revocation loses"
    answers:
      - {states: "consequence of the source gate"}
  - id: "13.1-030"
    digest: "42cb53d77e44"
    must: never
    words: "revoking a handle evicts its descendants"
    answers:
      - {row: LEDGER-PUT}
      - {row: LEDGER-EVICT}
      - {test: broker/cotal.TestRevokedHandleReachesDescendants}
      - {test: broker/cotal.TestOrderOfWrites}
      - {departure: eviction-can-be-narrowed-by-tags}
  - id: "13.1-031"
    digest: "1755c11293b7"
    must: only
    words: "revocation acknowledged after the eviction"
    answers:
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestRevokedHandleReachesDescendants}
  - id: "13.1-032"
    digest: "90b1a4672974"
    must: MUST NOT
    words: "no unledgered mint, and an audit of it"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestMintsAgainstAFreeze}
      - {planeless: "`mint` writes no row"}
      - {script: plane_runs}
      - {departure: the-planes-own-credentials-have-no-ledger-entry}
      - {departure: a-repair-can-precede-its-ledger-entry}
      - {test: issuers.TestHostCredentialFollowsItsEntry}
  - id: "13.1-033"
    digest: "73ec162b721d"
    must: MUST
    words: "a frozen gate names its operation"
    answers:
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestOrderOfWrites}
  - id: "13.1-034"
    digest: "6e53fb22caa3"
    must: MUST NOT
    words: "nobody but its executor moves a gate"
    answers:
      - {invariant: C273}
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-035"
    digest: "bbf63aab2857"
    must: ONLY
    words: "a reconciler proves the holder gone"
    answers:
      - {row: LEDGER-EVICT}
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
      - {departure: registration-creates-an-instances-gate}
  - id: "13.1-036"
    digest: "f97ae7e5cad2"
    must: MUST
    words: "unproven liveness refuses"
    answers:
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
  - id: "13.1-037"
    digest: "e0ce5a79d823"
    must: MUST NOT
    words: "a timeout proves no death"
    answers:
      - {test: evictor.TestSilenceIsUnknown}
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
      - {test: evictor.TestIncompleteScanIsUnknown}
  - id: "13.1-038"
    digest: "4e64577dfd97"
    must: never
    words: "liveness beside eviction, not instead"
    answers:
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
  - id: "13.1-039"
    digest: "f09dfa4bd500"
    must: only
    words: "a retired gate keeps its intent"
    answers:
      - {test: broker/cotal.TestRetirementWaitsForObligations}
  - id: "13.1-040"
    digest: "b229003aa4fd"
    must: never
    words: "successors derive from the operation's kind"
    answers:
      - {row: LEDGER-PUT}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-041"
    digest: "00a9ed4c52e9"
    must: MUST NOT
    words: "a summary needs the staged rows"
    answers:
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
  - id: "13.1-042"
    digest: "b09927c29f25"
    must: only
    words: "a gate is born frozen at activation"
    answers:
      - {test: rows.TestEveryMoveOfAGate}
      - {test: broker/cotal.TestOrderOfWrites}
      - {departure: registration-creates-an-instances-gate}
  - id: "13.1-043"
    digest: "68d69c59facc"
    must: NEVER
    words: "a retirement freeze stays"
    answers:
      - {test: rows.TestEveryMoveOfAGate}
  - id: "13.1-044"
    digest: "5c3fc2c56a1a"
    must: NEVER
    words: "takeover and registration retire no gate"
    answers:
      - {test: rows.TestEveryMoveOfAGate}
  - id: "13.1-045"
    digest: "eeb5cfc4a384"
    must: MUST
    words: "other transitions refused before any CAS"
    answers:
      - {test: rows.TestEveryMoveOfAGate}
  - id: "13.1-046"
    digest: "0fcb60c56c15"
    must: never
    words: "an opId grants nothing"
    answers:
      - {test: plane.TestRailAuthorizesEveryRequest}
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
  - id: "13.1-047"
    digest: "46bb4ff7d7e9"
    must: never
    words: "a retired lifecycle mints no more"
    answers:
      - {script: principal}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {planeless: "`mint` does not know which lifecycles are retired"}
  - id: "13.1-048"
    digest: "fb1ad8c54bc2"
    must: only
    words: "reopened at the next generation"
    answers:
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: rows.TestEveryMoveOfAGate}
      - {test: broker/cotal.TestNoTakeoverWithoutRevocationAndEviction}
  - id: "13.1-049"
    digest: "be4be8e76cb6"
    must: never
    words: "endpoint gates apart by prefix"
    answers:
      - {row: LEDGER-PUT}
  - id: "13.1-050"
    digest: "9b7c8856338d"
    must: never
    words: "endpoint ledger under the same rules"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestLifeOfAnInstance}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: rows.TestEveryMoveOfAGate}
      - {test: broker/cotal.TestReconcilerNeedsProofOfDeath}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
  - id: "13.1-051"
    digest: "9d23ed1a374d"
    must: never
    words: "a holder is a principal, no endpoint name"
    answers:
      - {profile: endpoint-serve}
      - {profile: delivery}
      - {profile: supervisor}
      - {test: broker/cotal.TestLifeOfAnInstance}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-052"
    digest: "c9c2545b3339"
    must: never
    words: "endpoint name and eviction target disjoint"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestLifeOfAnInstance}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-053"
    digest: "f45cd42f6afa"
    must: ONLY
    words: "ledger prefixes hold ledger rows alone"
    answers:
      - {row: LEDGER-PUT}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestOrderOfWrites}
  - id: "13.1-054"
    digest: "122aa475010f"
    must: never
    words: "staging stands in its own family"
    answers:
      - {row: LEDGER-PUT}
  - id: "13.1-055"
    digest: "a5b0c247054e"
    must: never
    words: "reading fences nothing"
    answers:
      - {resource: auth, setting: allow_direct}
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: ledger.TestFreezeSeesEveryRelease}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.1-056"
    digest: "da0ce8518b10"
    must: only
    words: "a CAS write fences"
    answers:
      - {resource: auth, setting: allow_direct}
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: broker/cotal.TestMintsAgainstAFreeze}
      - {test: ledger.TestFreezeSeesEveryRelease}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.1-057"
    digest: "b25a2090846b"
    must: only
    words: "a mint ends by CAS of the gate"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: broker/cotal.TestMintAtAClosedGate}
  - id: "13.1-058"
    digest: "862a64f5faef"
    must: never
    words: "a lost CAS releases nothing"
    answers:
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: broker/cotal.TestMintAtAClosedGate}
      - {departure: a-mint-retries-at-the-gate}
  - id: "13.1-059"
    digest: "86d9042c0d11"
    must: only
    words: "freeze precedes enumeration"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestMintsAgainstAFreeze}
      - {departure: credentials-are-listed-from-the-leader}
  - id: "13.1-060"
    digest: "f25853bf7a5e"
    must: never
    words: "a mint that loses released nothing"
    answers:
      - {states: "consequence of the gate CAS"}
  - id: "13.1-061"
    digest: "fffca6146989"
    must: only
    words: "the auth path alone writes the ledger"
    answers:
      - {invariant: C273}
      - {row: LEDGER-PUT}
  - id: "13.1-062"
    digest: "e80de5283284"
    must: never
    words: "lifecycle operations are sagas"
    answers:
      - {states: "a principle of its orders"}
  - id: "13.1-063"
    digest: "932a5a63daff"
    must: only
    words: "the order of an activation"
    answers:
      - {row: UID-PUT}
      - {row: LEDGER-PUT}
      - {row: HEAD-PUT}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestLifecycleUIDs}
      - {planeless: "`provision principal` reserves no UID, makes no gate and no head"}
      - {departure: the-intent-precedes-the-uid}
  - id: "13.1-064"
    digest: "f05f4c150d99"
    must: never
    words: "the loser's gate and UID stay"
    answers:
      - {kind: uid}
      - {test: broker/cotal.TestTwoActivationsOfOneAlias}
  - id: "13.1-065"
    digest: "043c1a5af9eb"
    must: never
    words: "a crash resumes the same activation"
    answers:
      - {test: broker/cotal.TestLongKilledAtEveryWrite}
      - {test: broker/cotal.TestOrderOfWrites}
  - id: "13.1-066"
    digest: "024b7df9563b"
    must: only
    words: "heads advance inside operations"
    answers:
      - {invariant: C260}
      - {profile: lifecycle-minter}
      - {client: "lifecycle minter: no other transition", of: service}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestOrderOfWrites}
      - {departure: an-exchange-writes-the-head}
  - id: "13.1-067"
    digest: "2c3504a9704e"
    must: never
    words: "instance ids unique and recorded"
    answers:
      - {grammar: instance}
      - {row: REG-PUT}
      - {client: "provisioner: fresh id, create-only service record", of: service}
      - {test: internal/proto/cotal/plane.TestInstanceLife}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {test: broker/cotal.TestLifeOfAnInstance}
  - id: "13.1-068"
    digest: "e51458553ddc"
    must: MUST NOT
    words: "direct-message subjects keyed by alias"
    answers:
      - {resource: DM, setting: subjects}
      - {row: DM-SEND}
  - id: "13.1-069"
    digest: "c19d55214f68"
    must: never
    words: "the cut for direct messages is the frontier"
    answers:
      - {consumer: dmD, setting: start}
      - {row: PROV-DM}
      - {test: provision.TestFrontierSurvives}
      - {test: provision.TestDurableThatStartsEarlier}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.1-070"
    digest: "52a8232ae476"
    must: never
    words: "a successor inherits nothing"
    answers:
      - {consumer: dmD, setting: start}
      - {consumer: dlvD, setting: filter}
      - {lifecycle: principal}
      - {script: principal}
      - {row: FRONTIER-PUT}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.1-071"
    digest: "3a8d478668a0"
    must: Only
    words: "local files: handler deletes if current"
    answers:
      - {client: "manager: each process has its own folder", of: service}
      - {test: programs.TestAgentFromSpawnToDespawn}
  - id: "13.1-072"
    digest: "dddc73934720"
    must: never
    words: "a stale teardown reaches no successor"
    answers:
      - {row: DEPROV-DM-DURABLE}
      - {row: DEPROV-ACL-PUT}
      - {test: compile.TestHostProfiles}
      - {test: provision.TestRemovalIsExact}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: broker/cotal.TestOrderOfWrites}
  - id: "13.1-073"
    digest: "a4bac671856f"
    must: MUST
    words: "repair principals fenced by eviction"
    answers:
      - {residual: KILL-LIVE}
      - {profile: drain-applier}
      - {profile: drain-reconciler}
      - {profile: drain-canceller}
      - {client: "barrier: repair connections do not reconnect", of: service}
      - {test: drain.TestDrain}
      - {decision: "conformance/departures.md#the-services-settle-obligations-131"}
  - id: "13.1-074"
    digest: "08eaf7dce52d"
    must: ONLY
    words: "pools come from obligations, from no caller"
    answers:
      - {row: CLEANER-POOL}
      - {row: EXECUTOR-LEASE}
      - {client: "barrier: inventory from the drained obligations", of: service}
      - {test: drain.TestDrain}
  - id: "13.1-075"
    digest: "d1d025a4ce1d"
    must: only
    words: "confined to exact pools"
    answers:
      - {row: CLEANER-POOL}
      - {row: EXECUTOR-LEASE}
      - {row: EXECUTOR-TERMINAL}
      - {invariant: C248}
      - {invariant: C330}
      - {residual: SETTLE-FORGE}
  - id: "13.1-076"
    digest: "c5593c6550a6"
    must: never
    words: "the cleaner holds no owner's authority"
    answers:
      - {row: CLEANER-POOL}
      - {profile: retirement-cleaner}
      - {client: "barrier: evicts the cleaner before frontiers", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
      - {departure: a-retirement-does-not-wait-for-empty-pools}
  - id: "13.1-077"
    digest: "c71aeb0fe3e1"
    must: never
    words: "acknowledgements proven, not assumed"
    answers:
      - {client: "barrier: confirms ACKs, then evicts the cleaner", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.1-078"
    digest: "7ac8c1545b3b"
    must: MUST
    words: "the cleaner dies before frontiers close"
    answers:
      - {kind: frontier}
      - {row: FRONTIER-PUT}
      - {invariant: C260}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-079"
    digest: "bff8c2a396e7"
    must: never
    words: "retirement reopens no gate"
    answers:
      - {test: rows.TestEveryMoveOfAGate}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: rows.TestClosedSchemas}
  - id: "13.1-080"
    digest: "448d58ea17c3"
    must: only
    words: "the same operation resumes"
    answers:
      - {test: broker/cotal.TestLongKilledAtEveryWrite}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: broker/cotal.TestOrderOfWrites}
  - id: "13.1-081"
    digest: "b004fb30e87b"
    must: only
    words: "continuity by explicit transfer"
    answers:
      - {consumer: dmD, setting: start}
      - {consumer: dlvD, setting: filter}
