section: "13.5"
title: "Verbs"
sentences:
  - id: "13.5-001"
    digest: "feda42fb980a"
    must: MUST NOT
    words: "no reply to a cast"
    answers:
      - {client: "responder: publishes nothing on a cast", of: endpoint}
      - {client: "caller: awaits no reply to a cast", of: caller}
      - {test: rail.TestRail}
      - {test: cotal.TestCalls}
  - id: "13.5-002"
    digest: "a9919e188205"
    must: only
    words: "the ack token stays with the owner"
    answers:
      - {row: POOL-BIND}
      - {invariant: C248}
      - {departure: any-instance-acknowledges-a-leased-item}
  - id: "13.5-003"
    digest: "6802d5ab419b"
    must: only
    words: "a stored item is no lease"
    answers:
      - {kind: lease}
      - {consumer: poolD, setting: ack_wait}
      - {client: "owner: leases from its own records", of: endpoint}
      - {test: broker/services/commit.TestPools}
  - id: "13.5-004"
    digest: "7523608c3849"
    must: only
    words: "validated commit, one terminal per item"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: COMMIT-FACTS}
      - {invariant: C244}
      - {client: "owning endpoint: validates the lease, then commits", of: endpoint}
      - {test: broker/services/commit.TestPools}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.5-005"
    digest: "ccf323a2fc7e"
    must: Only
    words: "acknowledged after the terminal"
    answers:
      - {row: POOL-BIND}
      - {residual: POOL-DRAIN}
      - {client: "owner: acknowledges after the committed terminal", of: endpoint}
      - {test: broker/services/commit.TestPools}
  - id: "13.5-006"
    digest: "6c457145af0d"
    must: never
    words: "no worker can delete an item"
    answers:
      - {invariant: C248}
      - {departure: any-instance-acknowledges-a-leased-item}
  - id: "13.5-007"
    digest: "c487fc38afbb"
    must: never
    words: "settled work is not enqueued again"
    answers:
      - {consumer: poolD, setting: max_deliver}
      - {resource: EPF, setting: max_msgs_per_subject}
      - {row: CANON-POOL-PROBE}
      - {client: "canonicalizer: no terminal, no item, then re-enqueue", of: service}
      - {test: canonicalizer.TestReconciliation}
      - {test: broker/services/commit.TestPools}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.5-008"
    digest: "05feb491c1ab"
    must: only
    words: "the one state that is enqueued again"
    answers:
      - {row: CANON-POOL-PROBE}
      - {row: CANON-FACTS-GET}
      - {client: "canonicalizer: compares both before re-enqueue", of: service}
      - {test: canonicalizer.TestReconciliation}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
  - id: "13.5-009"
    digest: "12c6bc3bbeba"
    must: only
    words: "expected set by registration revision"
    answers:
      - {kind: svc}
      - {row: REG-PUT}
      - {row: READER-REC-BIND}
      - {client: "caller: freezes the set at send time", of: caller}
      - {test: cotal.TestCalls}
      - {test: cotal.TestScatterClasses}
      - {test: cotal.TestScatterCompletion}
      - {decision: "conformance/departures.md#the-record-writer-may-write-a-spec-139"}
  - id: "13.5-010"
    digest: "bc8702b953fd"
    must: never
    words: "second replies are reported"
    answers:
      - {client: "caller: classifies duplicates, drops none", of: caller}
      - {test: cotal.TestScatterClasses}
      - {test: cotal.TestScatterCompletion}
  - id: "13.5-011"
    digest: "499ab32ffc91"
    must: never
    words: "a changed incarnation is churn"
    answers:
      - {client: "caller: counts no churn", of: caller}
      - {test: cotal.TestScatterClasses}
      - {test: cotal.TestScatterCompletion}
  - id: "13.5-012"
    digest: "73e864314b7e"
    must: never
    words: "replies from outside count for nothing"
    answers:
      - {client: "caller: classifies as unexpected", of: caller}
      - {test: cotal.TestScatterClasses}
      - {test: cotal.TestScatterCompletion}
