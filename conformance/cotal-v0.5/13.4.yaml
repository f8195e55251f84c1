section: "13.4"
title: "Delivery contracts"
sentences:
  - id: "13.4-001"
    digest: "14293da41969"
    must: only
    words: "spec and status writers, each its own key"
    answers:
      - {row: REG-PUT}
      - {variant: commit-key}
      - {invariant: C265}
      - {invariant: C266}
      - {decision: "conformance/departures.md#the-record-writer-may-write-a-spec-139"}
  - id: "13.4-002"
    digest: "ec212c85d100"
    must: never
    words: "revision skew between the halves"
    answers:
      - {client: "reader: re-reads a lagging spec, bounded", of: caller}
      - {test: broker/services/records.TestWatchRecord}
      - {test: broker/services/records.TestRecordCatchesUp}
  - id: "13.4-003"
    digest: "f8e8d509f36b"
    must: MUST
    words: "a late watcher re-reads"
    answers:
      - {client: "watcher: re-reads both keys after a gap", of: caller}
      - {test: broker/services/records.TestWatchRecord}
  - id: "13.4-004"
    digest: "5b704c8a0977"
    must: only
    words: "effects follow facts, no submissions"
    answers:
      - {consumer: effD, setting: filter}
      - {row: EFFECTS-BIND}
      - {invariant: C285}
      - {invariant: C251}
  - id: "13.4-005"
    digest: "62f45d2bbf21"
    must: MUST NOT
    words: "submitters set no message id"
    answers:
      - {resource: EPJ, setting: duplicate_window}
      - {residual: DEDUP-SQUAT}
      - {test: subject.TestJ5}
      - {client: "submitter: no Nats-Msg-Id", of: caller}
      - {test: broker/services/commit.TestSubmissionHasNoMessageID}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.4-006"
    digest: "fd5c3bcd39e6"
    must: MUST NOT
    words: "what a hostile message id can suppress"
    answers:
      - {resource: EPJ, setting: duplicate_window}
      - {residual: DEDUP-SQUAT}
  - id: "13.4-007"
    digest: "52a55b5d8907"
    must: never
    words: "one canonical form of a fingerprint"
    answers:
      - {client: "canonicalizer: RFC 8785, absent fields omitted", of: service}
      - {test: wire/ep.TestFingerprint}
      - {test: canonicalizer.TestDecisions}
  - id: "13.4-008"
    digest: "45b3074bad93"
    must: never
    words: "other fingerprint, same id: conflict"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "canonicalizer: compares fingerprints, refuses loudly", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: broker/services/commit.TestSubmit}
      - {test: wire/ep.TestFingerprint}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.4-009"
    digest: "4620ef898b13"
    must: ONLY
    words: "acknowledged after decision and enqueue"
    answers:
      - {consumer: canonD, setting: ack_policy}
      - {row: CANON-CONSUME}
      - {client: "canonicalizer: acknowledges after both exist", of: service}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: canonicalizer.TestReconciliation}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.4-010"
    digest: "309db4f55316"
    must: never
    words: "an orphaned acceptance comes back"
    answers:
      - {consumer: canonD, setting: max_deliver}
  - id: "13.4-011"
    digest: "faf457f8376f"
    must: only
    words: "one decision per request, create-only"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: CANON-DECIDE}
      - {client: "canonicalizer: validates, then decides by CAS", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: broker/services/canonicalizer.TestModeChild}
      - {test: broker/services/canonicalizer.TestModeLedger}
  - id: "13.4-012"
    digest: "765c106ae63d"
    must: only
    words: "a goal is bound before acceptance"
    answers:
      - {row: CANON-DECIDE}
      - {invariant: C242}
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "canonicalizer: binds the goal first", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.4-013"
    digest: "44754b9e7ae3"
    must: never
    words: "acceptance consumes capacity"
    answers:
      - {consumer: canonD, setting: max_ack_pending}
      - {row: CANON-OCCUPANCY}
      - {client: "deployment: one canonicalizer per endpoint", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.4-014"
    digest: "e5c80dc346d4"
    must: never
    words: "poison is quarantined"
    answers:
      - {row: CANON-DECIDE}
      - {invariant: C241}
      - {client: "canonicalizer: quarantines what has no key", of: service}
      - {test: canonicalizer.TestDecisions}
  - id: "13.4-015"
    digest: "1c5f39a46ad6"
    must: only
    words: "quarantine keyed by sequence, before the ack"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: CANON-DECIDE}
      - {client: "canonicalizer: fact first, then terminal ack", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: canonicalizer.TestQuarantineComesFirst}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: canonicalizer.TestQuarantineIsTerminal}
  - id: "13.4-016"
    digest: "1d112b22cc8c"
    must: never
    words: "no poison bytes in the fact"
    answers:
      - {client: "canonicalizer: digest instead of bytes", of: service}
      - {test: canonicalizer.TestDecisions}
  - id: "13.4-017"
    digest: "4beea5f0c2fd"
    must: never
    words: "inline or refused, one route"
    answers:
      - {check: D005}
      - {client: "canonicalizer: refuses oversize, names one route", of: service}
      - {client: "effects consumer: skips pool routes", of: endpoint}
      - {test: canonicalizer.TestDecisions}
      - {test: broker/services/commit.TestPools}
  - id: "13.4-018"
    digest: "1d5d30f6ae9f"
    must: ONLY
    words: "an obligation and a proof come first"
    answers:
      - {row: OBLIG-PUT}
      - {row: OBLIG-RECORDS-GET}
      - {client: "canonicalizer: publishes under an unexpired proof", of: service}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: admission.TestMediator}
  - id: "13.4-019"
    digest: "ce79fec45893"
    must: ONLY
    words: "the obligation is target-enumerable"
    answers:
      - {kind: oblig}
      - {row: SCAN-RECORDS}
      - {consumer: recordsScanD, setting: filter}
  - id: "13.4-020"
    digest: "ed34c8062a8c"
    must: never
    words: "a mapping revision fences nothing"
    answers:
      - {client: "canonicalizer: takes it for provenance", of: service}
      - {test: admission.TestMediator}
  - id: "13.4-021"
    digest: "644fb8b9c706"
    must: never
    words: "a rejection holds no arguments"
    answers:
      - {test: wire.TestFactsRefused}
      - {client: "canonicalizer: fingerprint and error alone", of: service}
      - {test: canonicalizer.TestRejectionQuotesNoValue}
      - {test: canonicalizer.TestDecisions}
  - id: "13.4-022"
    digest: "2cb580dff2fa"
    must: only
    words: "references name public artifacts"
    answers:
      - {client: "canonicalizer: references no private content", of: service}
      - {test: canonicalizer.TestDecisions}
  - id: "13.4-023"
    digest: "8de81e60c55a"
    must: never
    words: "nobody effects from a raw submission"
    answers:
      - {consumer: effD, setting: filter}
      - {invariant: C285}
      - {invariant: C251}
      - {client: "effecting instance: reads no submission", of: endpoint}
      - {test: broker/services/commit.TestSubmit}
      - {test: matrix.TestDurablesAreAsSpecified}
      - {test: compile.TestControlProfiles}
  - id: "13.4-024"
    digest: "fa9de6ed09f6"
    must: only
    words: "the horizon is retention"
    answers:
      - {resource: EPF, setting: max_age}
      - {resource: EPF, setting: max_msgs_per_subject}
  - id: "13.4-025"
    digest: "525f09df2877"
    must: never
    words: "order within a subject alone"
    answers:
      - {client: "consumers: assume no cross-subject order", of: caller, stranger: "what a program concludes from order is its own"}
  - id: "13.4-026"
    digest: "d11f50d8d8a7"
    must: MUST NOT
    words: "events drive no accepted effect"
    answers:
      - {residual: EVENT-FORGE}
      - {client: "readers of events: no effects from them", of: caller, stranger: "what a program does on an event is its own"}
