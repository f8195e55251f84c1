section: "13.8"
title: "Distributed guarantees"
sentences:
  - id: "13.8-001"
    digest: "d72ddae63f28"
    must: only
    words: "an outside effect is once if the outside honors the key"
    answers:
      - {client: "command contract: states at-least-once external effects", of: endpoint, stranger: "only its author knows the external system"}
  - id: "13.8-002"
    digest: "ed4b7f34c9fa"
    must: only
    words: "same id converges where the whole fingerprint matches"
    answers:
      - {row: CANON-FACTS-GET}
      - {client: "canonicalizer: compares the whole fingerprint", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: broker/services/commit.TestSubmit}
      - {test: wire/ep.TestFingerprint}
  - id: "13.8-003"
    digest: "137f61cf9b9f"
    must: only
    words: "the horizon is retention, not a clock"
    answers:
      - {resource: EPF, setting: max_age}
      - {client: "responder: keeps results for the ephemeral horizon", of: endpoint}
      - {test: rail.TestRail}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.8-004"
    digest: "23764b5f592f"
    must: MUST
    words: "past the horizon a re-send is new work"
    answers:
      - {client: "caller: takes a late re-send as new", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.8-005"
    digest: "3f6fb77057a1"
    must: never
    words: "no compare-and-set spans two streams"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
      - {client: "writers: never fence by a fact's revision", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-006"
    digest: "12dfbd5227b4"
    must: never
    words: "mediator alone writes obligations and reads the head first"
    answers:
      - {row: OBLIG-PUT}
      - {row: OBLIG-RECORDS-GET}
      - {invariant: C262}
      - {invariant: C272}
      - {client: "admission mediator: refuses unless the target is active", of: service}
      - {test: admission.TestMediator}
      - {test: canonicalizer.TestDecisions}
      - {departure: the-admission-mediator-takes-no-requests}
  - id: "13.8-007"
    digest: "abf098471717"
    must: only
    words: "a staged policy pauses admission, in any mediator"
    answers:
      - {row: OBLIG-RECORDS-GET}
      - {client: "admission mediator: refuses while a policy is pending", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-008"
    digest: "8d6c9a06ac41"
    must: only
    words: "refusing early leaves no row behind"
    answers:
      - {client: "admission mediator: checks currency before creating a row", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-009"
    digest: "9b88b4c59c89"
    must: only
    words: "the row is created once at its identity key"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
      - {residual: KV-BLIND}
      - {client: "admission mediator: creates with an expected revision", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-010"
    digest: "4bbfaaf49f3f"
    must: never
    words: "the key carries acceptance identity and nothing that moves"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
  - id: "13.8-011"
    digest: "120a5741c535"
    must: never
    words: "a digest in place of the tuple is of exactly it"
    answers:
      - {kind: oblig}
  - id: "13.8-012"
    digest: "90c5fc1356a3"
    must: only
    words: "the committed value is a closed union"
    answers:
      - {client: "admission mediator and drains: parse the value closed", of: service}
      - {test: admission.TestMediator}
      - {test: ep.TestCommitValueIsClosed}
  - id: "13.8-013"
    digest: "4c206592b6f5"
    must: Never
    words: "a digest alone could not be replayed"
    answers:
      - {client: "writer: stores the value itself", of: service}
      - {test: admission.TestMediator}
      - {test: ep.TestCommitValueIsClosed}
  - id: "13.8-014"
    digest: "eadff38b9d7a"
    must: never
    words: "the digest is of the canonical form"
    answers:
      - {client: "writer and drains: digest the canonical form", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-015"
    digest: "535bd35f83c6"
    must: never
    words: "the operation fixes the decision class"
    answers:
      - {client: "admission mediator: fixes the class by operation", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-016"
    digest: "4e1c468d2c9f"
    must: never
    words: "joining needs the whole pinned identity"
    answers:
      - {row: OBLIG-RECORDS-GET}
      - {client: "admission mediator: compares the whole commit intent", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-017"
    digest: "eaf565093bbb"
    must: never
    words: "a mismatch conflicts instead of adding a row"
    answers:
      - {kind: oblig}
      - {client: "admission mediator: reports a conflict", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-018"
    digest: "80b007609d11"
    must: only
    words: "proof follows a second look at the same heads"
    answers:
      - {row: OBLIG-RECORDS-GET}
      - {client: "admission mediator: rereads both heads before the proof", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-019"
    digest: "a148de9da993"
    must: never
    words: "a row of the window exists but cannot admit"
    answers:
      - {client: "admission mediator: gives such a row no proof", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-020"
    digest: "a9d52df65694"
    must: only
    words: "a self-class writer commits under its accepted row"
    answers:
      - {client: "writer: commits while its row is accepted", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-021"
    digest: "4ca1a5d523e8"
    must: only
    words: "accepted work stays enumerable to its end"
    answers:
      - {kind: oblig}
      - {row: SCAN-RECORDS}
      - {client: "admission mediator: keeps the row until cleanup", of: service}
      - {test: admission.TestMediator}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
  - id: "13.8-022"
    digest: "1f8b99690c29"
    must: NEVER
    words: "obligation states move forward and rows are not deleted"
    answers:
      - {kind: oblig}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {invariant: C332}
      - {residual: OBLIG-REWRITE}
  - id: "13.8-023"
    digest: "fc365b5cbf84"
    must: never
    words: "the row decides, not who knows its id"
    answers:
      - {client: "admission mediator: authenticates the resuming writer", of: service}
      - {test: admission.TestMediator}
  - id: "13.8-024"
    digest: "0faff89a89b8"
    must: only
    words: "an epf row settles by the create of its decision"
    answers:
      - {row: OBLIG-FACTS-GET}
      - {row: OBLIG-REJECT}
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "admission mediator and drains: settle by class", of: service}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.8-025"
    digest: "e04b278af09e"
    must: only
    words: "an absent winner is settled by a rejection"
    answers:
      - {row: OBLIG-REJECT}
      - {resource: EPF, setting: max_msgs_per_subject}
      - {resource: EPF, setting: discard_new_per_subject}
  - id: "13.8-026"
    digest: "7c9e951496b7"
    must: never
    words: "a record that moved on ends the row as superseded"
    answers:
      - {client: "drain: closes a superseded row", of: service}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
  - id: "13.8-027"
    digest: "3cee0993e2fc"
    must: never
    words: "quiescence leaves nothing provisional or undriven"
    answers:
      - {client: "drain: counts both kinds before it ends", of: service}
      - {test: drain.TestDrain}
  - id: "13.8-028"
    digest: "2b1147b8879e"
    must: never
    words: "neither a clock nor revoking the target reclaims"
    answers:
      - {test: admission.TestMediator}
      - {test: drain.TestWithThePlane}
  - id: "13.8-029"
    digest: "280968e1d63a"
    must: only
    words: "three ways to reclaim a provisional row"
    answers:
      - {row: OBLIG-REJECT}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.8-030"
    digest: "3a6e1a2ba141"
    must: never
    words: "a timeout frees nothing while the writer can publish"
    answers:
      - {test: admission.TestMediator}
  - id: "13.8-031"
    digest: "f1f1ee73726c"
    must: only
    words: "the drain enumerates until nothing is unsettled"
    answers:
      - {row: SCAN-RECORDS}
      - {consumer: recordsScanD, setting: filter}
      - {client: "drain: enumerates again before it records completion", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.8-032"
    digest: "125a269e1196"
    must: never
    words: "a row of an outdated revision is rejected"
    answers:
      - {row: OBLIG-REJECT}
      - {client: "drain: rejects rows of an outdated revision", of: service}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
  - id: "13.8-033"
    digest: "993e9cab8708"
    must: never
    words: "a row created late cannot admit"
    answers:
      - {client: "admission mediator: issues no proof after the drain", of: service}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
  - id: "13.8-034"
    digest: "5287ca3b1ec9"
    must: never
    words: "release or debt is the operation's choice, not the caller's"
    answers:
      - {client: "admission mediator: fixes the outcome by operation", of: service}
      - {test: drain.TestDrain}
  - id: "13.8-035"
    digest: "a36abfe6022c"
    must: never
    words: "one endpoint gets no other's proof"
    answers:
      - {profile: admission-mediator}
      - {row: OBLIG-REJECT}
      - {invariant: C616}
      - {client: "admission mediator: requires both endpoints to be equal", of: service}
      - {test: admission.TestMediator}
      - {departure: the-admission-mediator-takes-no-requests}
  - id: "13.8-036"
    digest: "f70b7371ebe9"
    must: Only
    words: "retry what is idempotent, with backoff"
    answers:
      - {client: "caller: retries idempotent operations with bounded backoff", of: caller}
      - {test: cotal.TestCalls}
      - {test: rail.TestBackoff}
      - {test: rail.TestRepeatBacksOff}
  - id: "13.8-037"
    digest: "00ea6463ed50"
    must: never
    words: "deadlines can be set, not left out"
    answers:
      - {client: "endpoint: always has a deadline", of: endpoint}
      - {client: "caller: always sets a deadline", of: caller}
      - {test: cotal.TestCalls}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRepeatBacksOff}
  - id: "13.8-038"
    digest: "33cc3cb49c0c"
    must: only
    words: "order holds within one subject"
    answers:
      - {states: "definition of the ordering guarantee"}
  - id: "13.8-039"
    digest: "9b4bcd1a9047"
    must: never
    words: "a pool item cannot outlive its facts"
    answers:
      - {resource: EPW, setting: max_age}
      - {resource: EPF, setting: max_age}
  - id: "13.8-040"
    digest: "040a4de0021b"
    must: only
    words: "a reused id is new after item and facts ended"
    answers:
      - {resource: EPF, setting: max_age}
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "canonicalizer: finds the earlier decision", of: service}
      - {test: canonicalizer.TestReconciliation}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.8-041"
    digest: "5ed05c5e9815"
    must: MUST
    words: "a store below the floors is not served"
    answers:
      - {script: provision_drift}
      - {check: D031}
      - {test: doctor.TestLiveClusterFaults}
      - {client: "services: refuse to start", of: service}
      - {test: servicesd.TestDamagedStoreIsNamed}
      - {departure: an-instance-does-not-check-its-stores}
  - id: "13.8-042"
    digest: "063dc411259a"
    must: only
    words: "a timer replaces its own schedule and no other"
    answers:
      - {resource: EPT, setting: allow_msg_schedules}
      - {row: TIMERW-ARM}
      - {invariant: C253}
      - {check: D002}
