section: "13.6"
title: "Composites"
sentences:
  - id: "13.6-001"
    digest: "6fbf01607cc0"
    must: never
    words: "action marks a command; it is no class"
    answers:
      - {record: serve-command}
      - {record: command-grant}
      - {script: serve_bad_input}
      - {test: ep.TestDeclarations}
  - id: "13.6-002"
    digest: "2524e7b09a8f"
    must: only
    words: "a goal's state is a projection"
    answers:
      - {kind: goal}
      - {row: RECW-PUT}
      - {client: "readers: the journal owns the facts", of: caller}
      - {test: broker/services/commit.TestActions}
  - id: "13.6-003"
    digest: "3aac6540b3a4"
    must: only
    words: "readiness deadline, apart from the decision's"
    answers:
      - {row: TIMER-REQUEST}
      - {client: "owner: persists the readiness bound at acceptance", of: endpoint}
      - {test: broker/services/commit.TestActions}
      - {test: canonicalizer.TestDecisions}
      - {departure: the-action-that-spawns-is-named-start}
  - id: "13.6-004"
    digest: "ee4c765ea7bd"
    must: never
    words: "the late answer is the entity's"
    answers:
      - {client: "caller: watches the entity", of: caller, stranger: "only the program knows which entity it waits for"}
  - id: "13.6-005"
    digest: "13b0cfede0e4"
    must: never
    words: "cancelling a timer is cleanup"
    answers:
      - {client: "handler: the generation decides, not cancellation", of: endpoint}
      - {test: broker/services/commit.TestSettle}
  - id: "13.6-006"
    digest: "24d90fec3174"
    must: MUST
    words: "timers outlive the longest deadline"
    answers:
      - {resource: EPT, setting: max_age}
      - {resource: EPT, setting: max_msgs}
  - id: "13.6-007"
    digest: "477830208177"
    must: only
    words: "one-use resume by create-only CAS"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: COMMIT-FACTS}
      - {invariant: C245}
  - id: "13.6-008"
    digest: "a1ac7575c507"
    must: ONLY
    words: "answer ids on a resumed settlement alone"
    answers:
      - {client: "endpoint: rejects them on an expiry", of: endpoint}
      - {test: broker/services/commit.TestSettle}
      - {test: broker/services/commit.TestCheckpoints}
  - id: "13.6-009"
    digest: "a24dacfbefd7"
    must: MUST
    words: "unknown settlement keys fail hard"
    answers:
      - {client: "endpoint: parses settlements closed", of: endpoint}
      - {test: broker/services/commit.TestSettle}
  - id: "13.6-010"
    digest: "4a0f0246c204"
    must: MUST NOT
    words: "no payload in an answer id"
    answers:
      - {client: "endpoint: the payload is a record", of: endpoint}
      - {test: broker/services/commit.TestCheckpoints}
  - id: "13.6-011"
    digest: "8d34c6f256f4"
    must: MUST NOT
    words: "guarded commands wait for allow"
    answers:
      - {client: "endpoint: no effect before allow", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestGuards}
  - id: "13.6-012"
    digest: "a1d976e225de"
    must: MUST
    words: "obligations of a guard are applied"
    answers:
      - {client: "endpoint: applies every obligation", of: endpoint}
      - {test: broker/services/commit.TestGuards}
      - {test: broker/services/commit.TestBeforeTheEffect}
  - id: "13.6-013"
    digest: "5f16ae0d39c8"
    must: MUST
    words: "legal target tuples, no partial one"
    answers:
      - {test: wire.TestParseHandleRefuses}
      - {script: handle}
  - id: "13.6-014"
    digest: "61b75a8600f5"
    must: never
    words: "compiled to exactly the equivalent subjects"
    answers:
      - {profile: redeemed}
      - {test: root.TestHandleGoldens}
      - {test: wire.TestEveryComponentIsConsumed}
      - {test: root.TestHandleLive}
  - id: "13.6-015"
    digest: "67fcf020b9c0"
    must: never
    words: "modes are not collapsed, any is refused"
    answers:
      - {variant: conferred-target}
      - {invariant: C217}
      - {invariant: C364}
      - {test: root.TestHandleGoldens}
      - {test: wire.TestParseHandleRefuses}
  - id: "13.6-016"
    digest: "b9368d473004"
    must: never
    words: "an instance entry names a whole address"
    answers:
      - {row: EP-INST}
      - {grammar: instance}
      - {test: root.TestHandleGoldens}
  - id: "13.6-017"
    digest: "b36aff01ad4b"
    must: MUST NOT
    words: "what does not fit is in no handle"
    answers:
      - {test: wire.TestConferRefuses}
      - {test: wire.TestParseHandleRefuses}
  - id: "13.6-018"
    digest: "e7d6b992f021"
    must: only
    words: "a presented handle narrows"
    answers:
      - {client: "handler: intersects handle, presenter and issuer", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestHandlesInTheClient}
  - id: "13.6-019"
    digest: "dac6ec18e0fe"
    must: never
    words: "it gives no reach at the broker"
    answers:
      - {test: compile.TestLiveProfiles}
      - {client: "handler: honors no reach beyond the credential", of: endpoint}
      - {test: broker/services/commit.TestHandlesInTheClient}
      - {test: broker/services/commit.TestBeforeTheEffect}
  - id: "13.6-020"
    digest: "e253c9786bee"
    must: only
    words: "reach comes by redemption"
    answers:
      - {profile: redeemed}
      - {test: root.TestHandleGoldens}
      - {test: broker/cotal.TestRedeemedHoldsExactlyTheGrants}
      - {test: wire.TestVerifyChain}
      - {test: broker/cotal.TestHandlesAcrossTakeoverAndRetirement}
      - {test: broker/services/commit.TestHandlesInTheClient}
      - {departure: a-handle-extends-its-holders-grants}
  - id: "13.6-021"
    digest: "8015357952fc"
    must: only
    words: "every link is checked for revocation"
    answers:
      - {test: broker/cotal.TestRevokedHandleReachesDescendants}
      - {client: "handlers: check every link too", of: endpoint}
      - {test: broker/services/commit.TestHandlesInTheClient}
  - id: "13.6-022"
    digest: "88ca87141814"
    must: only
    words: "transfer by re-issue"
    answers:
      - {client: "issuer: signs a new handle", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
  - id: "13.6-023"
    digest: "285c40b3a430"
    must: MUST
    words: "a child lies within its parent"
    answers:
      - {test: wire.TestContainmentOfEveryPair}
      - {test: wire.TestContainmentIsAnOrder}
      - {test: wire.TestVerifyChain}
      - {test: broker/cotal.TestRedemptionRefuses}
  - id: "13.6-024"
    digest: "d67795bc3c7e"
    must: never
    words: "an instance is never widened away"
    answers:
      - {test: wire.TestContainmentOfEveryPair}
  - id: "13.6-025"
    digest: "04957c1007d0"
    must: never
    words: "names a subset, modes no higher"
    answers:
      - {test: wire.TestContainmentOfEveryPair}
      - {decision: "conformance/departures.md#the-mode-owner-does-not-include-self-136"}
  - id: "13.6-026"
    digest: "c409d116b197"
    must: only
    words: "reads within, envelope within"
    answers:
      - {test: wire.TestReadsOfEveryPair}
      - {test: wire.TestEnvelopeContainment}
  - id: "13.6-027"
    digest: "4a7748baeb2f"
    must: never
    words: "live handles die with the epoch"
    answers:
      - {test: wire.TestParseHandleRefuses}
      - {test: broker/cotal.TestHandlesAcrossTakeoverAndRetirement}
      - {test: wire.TestVerifyChain}
      - {test: broker/cotal.TestSignerAndHandleRecords}
      - {client: "holder: persists no live handle", of: caller, stranger: "the program decides what it stores"}
  - id: "13.6-028"
    digest: "87f9604ed719"
    must: only
    words: "sturdy handles are records of the issuer"
    answers:
      - {kind: handle}
      - {row: HANDLE-PUT}
      - {invariant: C264}
  - id: "13.6-029"
    digest: "8766c280c42d"
    must: MUST
    words: "verifiers check revocation"
    answers:
      - {kind: handle}
      - {test: broker/cotal.TestRedemptionRefuses}
      - {client: "handlers: unreadable revocation refuses", of: endpoint}
      - {test: broker/services/commit.TestBeforeTheEffect}
      - {test: broker/services/commit.TestHandlesInTheClient}
      - {test: wire.TestVerifyChain}
  - id: "13.6-030"
    digest: "84d81d09665f"
    must: only
    words: "a session is a cast rail and a watch"
    answers:
      - {row: SESSION-IN}
      - {row: SESSION-IN-READ}
      - {row: SESSION-OUT}
      - {row: SESSION-OUT-READ}
  - id: "13.6-031"
    digest: "156192f6f1f1"
    must: only
    words: "no stream captures a session"
    answers:
      - {test: matrix.TestCoreRailsAreNotCaptured}
      - {row: SESSION-IN}
  - id: "13.6-032"
    digest: "82cd67f86be5"
    must: never
    words: "overflow ends, nothing buffers without bound"
    answers:
      - {residual: SESSION-FLOOD}
      - {client: "serving side: a bounded window", of: endpoint}
      - {client: "holder: a bounded window", of: caller}
      - {test: session.TestSession}
      - {test: session.TestInboxLosesNothingSilently}
      - {test: session.TestPlainSession}
  - id: "13.6-033"
    digest: "13b42164c67c"
    must: only
    words: "a session row outlives the endpoint"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestSessionHalves}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestSessionGrantHasOneUse}
      - {test: rows.TestClosedSchemas}
  - id: "13.6-034"
    digest: "daaf8023bfe6"
    must: only
    words: "a finalize CAS releases both credentials"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestSessionEndedWhileOpening}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestIssuingSessionConfersNothing}
      - {test: broker/cotal.TestSessionGrantHasOneUse}
  - id: "13.6-035"
    digest: "3c111d5d6691"
    must: ONLY
    words: "authority once the row is active"
    answers:
      - {test: broker/cotal.TestIssuingSessionConfersNothing}
  - id: "13.6-036"
    digest: "586821a50360"
    must: never
    words: "no half of a pair stays alive"
    answers:
      - {test: broker/cotal.TestSessionEndedWhileOpening}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestIssuingSessionConfersNothing}
  - id: "13.6-037"
    digest: "5e20b7bf275a"
    must: only
    words: "a mark follows a successful revoke"
    answers:
      - {test: broker/cotal.TestSweepFinishesAFailedClose}
  - id: "13.6-038"
    digest: "f215cfa2e306"
    must: never
    words: "unmarked halves are retried"
    answers:
      - {test: broker/cotal.TestSweepFinishesAFailedClose}
  - id: "13.6-039"
    digest: "55f0e8bacc0e"
    must: never
    words: "the close frame is advice"
    answers:
      - {test: broker/cotal.TestSessionHalves}
      - {client: "serving side: a close frame revokes nothing", of: endpoint}
      - {client: "holder: a close frame revokes nothing", of: caller}
      - {test: cotal/session.TestEndFrameIsAdvice}
  - id: "13.6-040"
    digest: "3c53fbd1c3c1"
    must: MUST
    words: "virtual endpoints: journal, admission first"
    answers:
      - {row: CANON-OCCUPANCY}
      - {row: CANON-ENQUEUE}
      - {consumer: canonD, setting: max_ack_pending}
      - {client: "registration and canonicalizer: refuse the rest", of: service}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.6-041"
    digest: "2f3d28e85f02"
    must: never
    words: "occupancy counts an unlimited, whole consumer"
    answers:
      - {consumer: poolD, setting: max_deliver}
      - {consumer: poolD, setting: filter}
      - {test: resources.TestDiffConsumer}
      - {client: "canonicalizer: re-proves both at every read", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: store.TestSubstitutedDurable}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.6-042"
    digest: "1eb1d45e3003"
    must: never
    words: "capacity of the registered policy, read at the leader"
    answers:
      - {kind: policy}
      - {row: REG-PUT}
      - {row: OBLIG-RECORDS-GET}
      - {invariant: C287}
  - id: "13.6-043"
    digest: "3ebc0a1bb46c"
    must: only
    words: "a canonicalizer reads policy through the mediator"
    answers:
      - {invariant: C272}
      - {row: OBLIG-RECORDS-GET}
      - {client: "mediator: serves its own endpoint's policy", of: service}
      - {test: admission.TestMediator}
      - {departure: the-admission-mediator-takes-no-requests}
  - id: "13.6-044"
    digest: "3076bb6043bb"
    must: MUST
    words: "the enforced key is immutable"
    answers:
      - {kind: policy}
      - {row: REG-PUT}
      - {client: "registration: a new key per version", of: service}
      - {test: internal/proto/cotal/plane.TestRegistrationKilledWithAStagedPolicy}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {test: admission.TestMediator}
      - {test: drain.TestWithThePlane}
  - id: "13.6-045"
    digest: "63408e283aee"
    must: only
    words: "policy keys are self-certifying"
    answers:
      - {kind: policy}
      - {grammar: digest}
      - {row: REG-PUT}
      - {invariant: C261}
      - {client: "readers: digest the value again", of: service}
      - {test: admission.TestMediator}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {test: drain.TestWithThePlane}
  - id: "13.6-046"
    digest: "b6ee3acd887c"
    must: only
    words: "immutability is the writer's discipline"
    answers:
      - {invariant: C261}
      - {residual: GOVERN-REWRITE}
  - id: "13.6-047"
    digest: "a773e91452df"
    must: MUST
    words: "without an immutable key admission pauses"
    answers:
      - {kind: policy}
  - id: "13.6-048"
    digest: "0404633aaa1a"
    must: only
    words: "promotion follows the drain"
    answers:
      - {kind: govern}
      - {row: REG-PUT}
      - {client: "registration: drains, then promotes", of: service}
      - {test: drain.TestWithThePlane}
      - {test: drain.TestDrain}
      - {test: internal/proto/cotal/plane.TestRegistrationKilledWithAStagedPolicy}
  - id: "13.6-049"
    digest: "dcca667026c8"
    must: only
    words: "target-bound admission goes on"
    answers:
      - {client: "mediator: refuses policy admission while staged", of: service}
      - {test: admission.TestMediator}
  - id: "13.6-050"
    digest: "e6afcb396308"
    must: never
    words: "why the drain converges"
    answers:
      - {states: "the reason for the pause"}
  - id: "13.6-051"
    digest: "76c8d4b6c74f"
    must: never
    words: "stage, drain, promote is resumable"
    answers:
      - {kind: govern}
      - {client: "registration: resumes the sequence", of: service}
      - {test: internal/proto/cotal/plane.TestRegistrationKilledWithAStagedPolicy}
      - {test: drain.TestWithThePlane}
  - id: "13.6-052"
    digest: "661290a3f96a"
    must: only
    words: "a status CAS needs its obligation"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
      - {variant: commit-key}
      - {client: "supervisor: commits while the obligation is accepted", of: service}
      - {test: admission.TestMediator}
      - {test: programs.TestKilledWhileNoting}
  - id: "13.6-053"
    digest: "c03b2c44f7c1"
    must: only
    words: "supervisor's fields, originated by it alone"
    answers:
      - {residual: RECORD-FORGE}
      - {client: "record writer: strips them from instance writes", of: service}
      - {test: broker/services/records.TestWriters}
  - id: "13.6-054"
    digest: "a46586a88c84"
    must: only
    words: "restart history validated at every read"
    answers:
      - {client: "readers: closed parse, marker fails", of: service}
      - {test: manager.TestDamagedStatusIsRefused}
      - {test: store.TestStores}
      - {test: programs.TestDeletedStatusIsNoAbsence}
  - id: "13.6-055"
    digest: "2b030aed4a58"
    must: never
    words: "an activator's inbox and its occupancy read"
    answers:
      - {row: OWN-INBOX}
      - {row: ACTIVATION-WATCH}
      - {hygiene: A002}
      - {client: "activator: re-proves the durable at every read", of: service}
      - {test: programs.TestVirtualEndpoint}
      - {test: store.TestSubstitutedDurable}
      - {test: compile.TestControlProfiles}
  - id: "13.6-056"
    digest: "6c5211fb9693"
    must: never
    words: "a rolled-back clock is refused"
    answers:
      - {client: "supervisor: refuses an older clock", of: service}
      - {test: broker/services/manager.TestRestartNotes}
      - {test: programs.TestInstanceIsRestartedAndEscalates}
  - id: "13.6-057"
    digest: "fd6d469ee24d"
    must: only
    words: "one state can be enqueued again"
    answers:
      - {row: CANON-POOL-PROBE}
      - {row: CANON-FACTS-GET}
      - {resource: EPW, setting: allow_direct}
      - {invariant: C287}
      - {client: "owner: acknowledges after the terminal", of: endpoint}
      - {test: broker/services/commit.TestPools}
      - {test: canonicalizer.TestReconciliation}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.6-058"
    digest: "f1a8a3f6cb55"
    must: only
    words: "no enqueue without an acceptance"
    answers:
      - {invariant: C248}
      - {residual: ENQUEUE-ANY}
  - id: "13.6-059"
    digest: "2b3488ab1b8d"
    must: only
    words: "items are canonical bytes"
    answers:
      - {client: "canonicalizer and reconciler: derive the same bytes", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: canonicalizer.TestReconciliation}
  - id: "13.6-060"
    digest: "bbbc906d6090"
    must: never
    words: "an item holds no lease"
    answers:
      - {client: "canonicalizer and reconciler: identity and input alone", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: canonicalizer.TestReconciliation}
  - id: "13.6-061"
    digest: "ace1f9757f4e"
    must: never
    words: "the activator polls, failures are loud"
    answers:
      - {row: ACTIVATION-WATCH}
      - {client: "activator: bounded polling, loud failure", of: service}
      - {test: programs.TestVirtualEndpoint}
  - id: "13.6-062"
    digest: "27ac8c2c7c3d"
    must: never
    words: "a restart note is bound to its epoch"
    answers:
      - {client: "supervisor: duplicates count once", of: service}
      - {test: broker/services/manager.TestRestartNotes}
      - {test: programs.TestKilledWhileNoting}
  - id: "13.6-063"
    digest: "7c2aad20def7"
    must: never
    words: "escalation is irreversible"
    answers:
      - {residual: RECORD-FORGE}
      - {client: "record writer: replaces no escalated status", of: service}
      - {test: broker/services/records.TestWriters}
      - {test: cotal.TestScatterCompletion}
      - {test: broker/services/manager.TestRestartNotes}
  - id: "13.6-064"
    digest: "0314a3d4fe30"
    must: MUST
    words: "retirement is retried until complete"
    answers:
      - {client: "supervisor: idempotent, reconciled retirement", of: service}
      - {test: programs.TestInstanceIsRestartedAndEscalates}
      - {test: programs.TestKilledWhileNoting}
  - id: "13.6-065"
    digest: "487e02b9b184"
    must: never
    words: "a session grant, no transport URL"
    answers:
      - {client: "serving endpoint: answers with a signed grant", of: endpoint}
      - {test: session.TestSession}
      - {test: session.TestEveryEndHasItsReason}
      - {test: wire.TestVerifySessionGrant}
  - id: "13.6-066"
    digest: "44babe0102b2"
    must: only
    words: "redemption consumes the grant"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestSessionGrantHasOneUse}
  - id: "13.6-067"
    digest: "855a9bc9d335"
    must: never
    words: "a session is no way around authorization"
    answers:
      - {client: "serving endpoint: authorizes the target command", of: endpoint}
      - {test: programs.TestAgents}
  - id: "13.6-068"
    digest: "97e73bfb7466"
    must: ONLY
    words: "two exact rails, never captured"
    answers:
      - {row: SESSION-IN}
      - {row: SESSION-OUT}
      - {invariant: C225}
      - {invariant: C226}
      - {invariant: C227}
      - {test: matrix.TestCoreRailsAreNotCaptured}
      - {test: broker/cotal.TestSessionHalves}
  - id: "13.6-069"
    digest: "0c04d417c847"
    must: never
    words: "dropped output is surfaced"
    answers:
      - {client: "serving side: a drop frame first", of: endpoint}
      - {test: cotal/session.TestSession}
      - {test: programs.TestAgents}
  - id: "13.6-070"
    digest: "dad9bf256781"
    must: never
    words: "bad frames are dropped"
    answers:
      - {client: "serving side: drops the frame alone", of: endpoint}
      - {test: cotal/session.TestSession}
