section: "13.12"
title: "NATS + JetStream binding"
sentences:
  - id: "13.12-001"
    digest: "206726e510a5"
    must: never
    words: "a dropped CONNECT is named, not retried for ever"
    answers:
      - {test: doctor.TestExplainRealErrors}
      - {client: "client: bounds its reconnects", of: caller}
      - {test: cotal.TestDial}
      - {departure: the-mcp-server-retries-without-a-limit}
  - id: "13.12-002"
    digest: "53189fd6e66a"
    must: never
    words: "every server is asked, and an incomplete answer fails"
    answers:
      - {check: D001}
      - {check: D004}
      - {decision: "docs/design/checks.md#knowing-that-all-servers-answered"}
      - {test: doctor.TestEveryFaultAloneIsReported}
      - {test: doctor.TestClusterHealthyThenDegraded}
      - {script: fixtures}
      - {test: fixtures.TestConnectLines}
      - {test: space.TestControlLineFloor}
      - {decision: "docs/fixtures.md#why-fixtures-are-reproducible"}
      - {departure: a-silent-server-does-not-stop-logins}
  - id: "13.12-003"
    digest: "ae923e22c7ef"
    must: Only
    words: "schedules as of the floor"
    answers:
      - {resource: EPT, setting: allow_msg_schedules}
      - {floor: floor}
      - {check: D002}
      - {check: D010}
      - {check: D011}
  - id: "13.12-004"
    digest: "fcb62eeea23f"
    must: never
    words: "submissions carry no message id"
    answers:
      - {resource: EPJ, setting: duplicate_window}
      - {residual: DEDUP-SQUAT}
      - {client: "submitter: sets no message id header", of: caller}
      - {test: broker/services/commit.TestSubmissionHasNoMessageID}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-005"
    digest: "5d53deb2b773"
    must: only
    words: "the smallest window that the server accepts"
    answers:
      - {resource: EPJ, setting: duplicate_window}
      - {test: subject.TestJ5}
      - {test: matrix.TestStoresAreAsSpecified}
      - {residual: DEDUP-SQUAT}
  - id: "13.12-006"
    digest: "9226e97dd0ce"
    must: only
    words: "a decision is created once"
    answers:
      - {resource: EPF, setting: max_msgs_per_subject}
      - {resource: EPF, setting: discard}
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: CANON-DECIDE}
      - {client: "canonicalizer: publishes with expected sequence zero", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-007"
    digest: "c7bef1477753"
    must: only
    words: "facts may be read directly where nothing is fenced"
    answers:
      - {resource: EPF, setting: allow_direct}
      - {invariant: C246}
      - {invariant: C287}
  - id: "13.12-008"
    digest: "d4a43d5c0c1b"
    must: only
    words: "the record writer alone consumes its ingress"
    answers:
      - {invariant: C229}
      - {row: RECW-CONSUME}
  - id: "13.12-009"
    digest: "9212640c6f9d"
    must: only
    words: "the timer writer alone arms"
    answers:
      - {invariant: C253}
      - {row: TIMERW-ARM}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: audit.TestShippedContracts}
  - id: "13.12-010"
    digest: "56023e47b6e4"
    must: never
    words: "pools allow no Direct Get"
    answers:
      - {resource: EPW, setting: allow_direct}
      - {resource: EPW, setting: protect}
      - {invariant: C248}
      - {invariant: C287}
  - id: "13.12-011"
    digest: "b9dbd875cbe1"
    must: never
    words: "journals allow no Direct Get"
    answers:
      - {resource: WFJ, setting: allow_direct}
      - {resource: WFJ, setting: protect}
      - {invariant: C287}
  - id: "13.12-012"
    digest: "842abaed9ea0"
    must: only
    words: "sessions have no stream"
    answers:
      - {row: SESSION-IN}
      - {row: SESSION-OUT}
      - {invariant: C120}
      - {invariant: C121}
      - {invariant: C123}
      - {invariant: C124}
      - {invariant: C125}
      - {invariant: C126}
      - {invariant: C128}
      - {invariant: C228}
      - {invariant: C229}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C250}
      - {invariant: C251}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C255}
      - {invariant: C272}
      - {invariant: C273}
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C226}
      - {test: matrix.TestCoreRailsAreNotCaptured}
      - {residual: STREAM-BODY}
  - id: "13.12-013"
    digest: "4256f8f08eb9"
    must: never
    words: "session frames are not captured"
    answers:
      - {row: SESSION-IN}
      - {row: SESSION-OUT}
      - {invariant: C120}
      - {invariant: C121}
      - {invariant: C123}
      - {invariant: C124}
      - {invariant: C125}
      - {invariant: C126}
      - {invariant: C128}
      - {invariant: C228}
      - {invariant: C229}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C250}
      - {invariant: C251}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C255}
      - {invariant: C272}
      - {invariant: C273}
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C226}
      - {test: matrix.TestCoreRailsAreNotCaptured}
      - {residual: STREAM-BODY}
  - id: "13.12-014"
    digest: "7df68c766d49"
    must: NEVER
    words: "authority keys neither age nor are deleted"
    answers:
      - {resource: records, setting: max_age}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {kind: lifecycle-head}
      - {kind: govern}
      - {kind: uid}
      - {kind: policy}
      - {kind: oblig}
      - {invariant: C332}
      - {residual: KV-BLIND}
  - id: "13.12-015"
    digest: "ae61129bf3f2"
    must: never
    words: "their deletion marker is corruption"
    answers:
      - {client: "readers: refuse a deletion marker", of: service}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: admission.TestMediator}
      - {test: broker/cotal.TestRetirementWaitsForObligations}
      - {test: servicesd.TestDamagedStoreIsNamed}
      - {test: canonicalizer.TestDecisions}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {residual: HEAD-REWRITE}
      - {residual: GOVERN-REWRITE}
      - {residual: OBLIG-REWRITE}
  - id: "13.12-016"
    digest: "945d770ff873"
    must: MUST
    words: "the records store's shape is proved at bind"
    answers:
      - {resource: records, setting: max_age}
      - {resource: records, setting: max_msgs}
      - {resource: records, setting: max_bytes}
      - {resource: records, setting: protect}
      - {row: MAPPING-INFO}
      - {row: OBLIG-RECORDS-INFO}
      - {row: EXECUTOR-RECORDS-INFO}
      - {client: "trusted binders: verify the shape", of: service}
      - {script: provision_drift}
      - {test: broker/cotal.TestBucketOfTheWrongShape}
      - {test: servicesd.TestDamagedStoreIsNamed}
      - {test: ledger.TestWrongShapes}
      - {test: ledger.TestShapeIsProvedAfterReconnect}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-017"
    digest: "5cc790de5d76"
    must: ONLY
    words: "the auth store is the auth path's"
    answers:
      - {invariant: C273}
      - {row: LEDGER-PUT}
      - {row: LEDGER-GET}
      - {row: LEDGER-INFO}
      - {row: SCAN-AUTH}
      - {row: LISTENER-GATE-GET}
      - {row: PROV-AUTH}
      - {departure: the-provisioner-creates-the-auth-store}
      - {departure: one-profile-may-update-protected-stores}
  - id: "13.12-018"
    digest: "8f336b9f3d4f"
    must: only
    words: "a TTL per credential row, none for the bucket"
    answers:
      - {resource: auth, setting: allow_msg_ttl}
      - {resource: auth, setting: max_age}
      - {residual: LEDGER-WRITE}
      - {test: broker/cotal.TestWhichRowsExpire}
      - {test: matrix.TestStoresAreAsSpecified}
      - {departure: the-root-entry-has-no-ttl}
  - id: "13.12-019"
    digest: "16ae12195eaa"
    must: never
    words: "staging rows live with their operation"
    answers:
      - {row: LEDGER-PUT}
      - {test: broker/cotal.TestWhichRowsExpire}
      - {decision: "docs/design/cotal.md#the-ledger"}
  - id: "13.12-020"
    digest: "58d565bdf3a1"
    must: only
    words: "an artifact's subject is written once"
    answers:
      - {resource: EPC, setting: max_msgs_per_subject}
      - {resource: EPC, setting: discard_new_per_subject}
      - {row: CONTRACT-PUBLISH}
      - {invariant: C250}
      - {test: spacetest.TestConforming}
      - {client: "publisher: sends expected sequence zero", of: service}
      - {test: broker/services/commit.TestArtifactsAreCreateOnly}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-021"
    digest: "1bb0519921c3"
    must: never
    words: "protected facts stay for their horizon"
    answers:
      - {resource: EPF, setting: max_age}
      - {resource: EPF, setting: max_msgs}
      - {resource: EPF, setting: max_bytes}
      - {resource: records, setting: max_age}
      - {resource: auth, setting: max_age}
      - {invariant: C330}
      - {invariant: C246}
      - {invariant: C332}
      - {invariant: C334}
      - {script: provision_drift}
      - {decision: "docs/design/keys.md#protected-stores"}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-022"
    digest: "fca4c970a984"
    must: only
    words: "no other removal either"
    answers:
      - {resource: EPF, setting: discard}
      - {resource: EPF, setting: max_msgs_per_subject}
      - {resource: EPF, setting: allow_msg_ttl}
      - {resource: EPF, setting: allow_rollup_hdrs}
      - {resource: EPF, setting: retention}
      - {resource: EPF, setting: protect}
      - {invariant: C246}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: matrix.TestRetentionIsProtected}
  - id: "13.12-023"
    digest: "7e619bc5e7d6"
    must: MUST
    words: "limits refuse instead of evicting; no TTL, no roll-up"
    answers:
      - {resource: EPF, setting: discard}
      - {resource: EPF, setting: allow_msg_ttl}
      - {resource: EPF, setting: allow_rollup_hdrs}
      - {resource: records, setting: discard}
      - {resource: records, setting: allow_msg_ttl}
      - {resource: records, setting: allow_rollup_hdrs}
      - {resource: auth, setting: discard}
      - {resource: auth, setting: allow_rollup_hdrs}
      - {resource: auth, setting: allow_msg_ttl}
      - {residual: LEDGER-WRITE}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-024"
    digest: "a97608ce0260"
    must: never
    words: "index rows may expire, facts and gates not"
    answers:
      - {resource: auth, setting: allow_msg_ttl}
      - {residual: LEDGER-WRITE}
      - {test: broker/cotal.TestWhichRowsExpire}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-025"
    digest: "54bae7fea10a"
    must: only
    words: "nobody deletes, purges or weakens, operators included"
    answers:
      - {invariant: C330}
      - {invariant: C246}
      - {invariant: C332}
      - {invariant: C334}
      - {test: compile.TestSoleHolders}
      - {test: provision.TestWeakeningIsRefused}
      - {script: provision_drift}
      - {decision: "docs/design/keys.md#protected-stores"}
      - {residual: SCALE-BODY}
      - {test: spacetest.TestSettings}
      - {test: audit.TestShippedContracts}
      - {test: matrix.TestRetentionIsProtected}
      - {test: resources.TestWeakens}
      - {departure: one-profile-may-update-protected-stores}
      - {departure: a-move-deletes-the-old-streams}
  - id: "13.12-026"
    digest: "20aadca5bee4"
    must: never
    words: "heads and gates stay without a bound"
    answers:
      - {resource: records, setting: max_age}
      - {resource: auth, setting: max_age}
      - {kind: lifecycle-head}
      - {kind: govern}
  - id: "13.12-027"
    digest: "9a835060c81b"
    must: MUST NOT
    words: "no marker for a key that is kept"
    answers:
      - {client: "KV writers: publish no deletion marker there", of: service}
      - {test: ledger.TestMarkersAndJunk}
      - {test: ledger.TestRefusedWrites}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: admission.TestMediator}
      - {test: canonicalizer.TestDecisions}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {residual: KV-BLIND}
      - {residual: HEAD-REWRITE}
      - {residual: GOVERN-REWRITE}
      - {residual: OBLIG-REWRITE}
  - id: "13.12-028"
    digest: "d1274ef5f8ce"
    must: never
    words: "deleting a cursor is allowed"
    answers:
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C272}
      - {residual: READER-DELETE}
  - id: "13.12-029"
    digest: "64cc576e69f9"
    must: only
    words: "the owner pulls its pool; waiting is redelivery"
    answers:
      - {consumer: poolD, setting: ack}
      - {consumer: poolD, setting: ack_wait}
      - {consumer: poolD, setting: pull}
      - {row: POOL-BIND}
      - {invariant: C248}
      - {test: store.TestSubstitutedDurable}
      - {test: matrix.TestDurablesAreAsSpecified}
      - {test: compile.TestControlProfiles}
  - id: "13.12-030"
    digest: "101e33bee118"
    must: never
    words: "the lease record decides, not the item"
    answers:
      - {kind: lease}
      - {row: COMMIT-RECORDS}
      - {invariant: C267}
      - {client: "owner: acknowledges after the committed terminal", of: endpoint}
      - {test: broker/services/commit.TestPools}
      - {test: canonicalizer.TestDecisions}
  - id: "13.12-031"
    digest: "8051bfdaca99"
    must: only
    words: "instances request, where headers do nothing"
    answers:
      - {row: TIMER-REQUEST}
      - {row: MANAGER-TIMER-REQUEST}
      - {resource: EPT_REQ, setting: allow_msg_schedules}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C254}
      - {client: "timer writer: rejects requests with scheduling headers", of: service}
      - {test: broker/services/timers.TestWriter}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: compile.TestControlProfiles}
  - id: "13.12-032"
    digest: "b65ca88a6f11"
    must: only
    words: "a fire counts with its schedule and origin"
    answers:
      - {row: TIMER-FIRE-BIND}
      - {invariant: C254}
      - {row: MANAGER-TIMER-FIRE-BIND}
      - {client: "instance: checks the scheduler origin", of: endpoint}
      - {client: "commit service: checks generation and deadline", of: service}
      - {test: broker/services/commit.TestCheckpoints}
      - {test: broker/services/commit.TestFireMustMatchItsTimer}
  - id: "13.12-033"
    digest: "fd7c6aec7252"
    must: row
    words: "the settings of EPE"
    answers:
      - {resource: EPE, setting: subjects}
      - {resource: EPE, setting: retention}
      - {resource: EPE, setting: max_age}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.12-034"
    digest: "4de4c4745004"
    must: row
    words: "EPT_REQ schedules nothing"
    answers:
      - {resource: EPT_REQ, setting: subjects}
      - {resource: EPT_REQ, setting: retention}
      - {resource: EPT_REQ, setting: allow_msg_schedules}
      - {resource: EPT_REQ, setting: max_age}
      - {test: spacetest.TestSettings}
      - {test: matrix.TestStoresAreAsSpecified}
