section: "13.14"
title: "Conformance (control surface)"
sentences:
  - id: "13.14-001"
    digest: "d316072c3686"
    must: MUST
    words: "heading of the endpoint's list"
    answers:
      - {states: "introduces a list"}
  - id: "13.14-002"
    digest: "c5f0641be2ac"
    must: only
    words: "serve under matching grants"
    answers:
      - {profile: endpoint-serve}
      - {row: SERVE-ONE}
      - {row: SERVE-ALL}
      - {row: SERVE-INST}
      - {row: SERVE-REPLY}
      - {invariant: C140}
      - {invariant: C141}
      - {invariant: C221}
      - {invariant: C222}
      - {client: "endpoint: registers before it serves", of: endpoint}
      - {test: cotal.TestEndOfCredentials}
      - {test: compile.TestControlProfiles}
      - {test: broker/services/records.TestRunRegistersFirst}
      - {test: cotal.TestCalls}
  - id: "13.14-003"
    digest: "7f28c660466b"
    must: only
    words: "a takeover ends with the barrier"
    answers:
      - {row: LEDGER-EVICT}
      - {row: EVICT}
      - {residual: INGRESS-EPOCH}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestLifeOfAnInstance}
  - id: "13.14-004"
    digest: "230d6460de9d"
    must: only
    words: "describe answers from the trusted view"
    answers:
      - {row: SERVE-ONE-DESCRIBE}
      - {row: DESCRIBE}
      - {client: "endpoint: fails closed without that view", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.14-005"
    digest: "52760fffd3a8"
    must: only
    words: "reply where the subject says"
    answers:
      - {row: SERVE-REPLY}
      - {invariant: C141}
      - {invariant: C231}
      - {client: "endpoint: ignores payload reply targets", of: endpoint}
      - {test: rail.TestRail}
  - id: "13.14-006"
    digest: "66a44251a8ff"
    must: never
    words: "the subject authorizes, the body does not"
    answers:
      - {residual: REQUEST-UNTRUSTED}
      - {client: "endpoint: authorizes by the subject", of: endpoint}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
  - id: "13.14-007"
    digest: "ef450b51c018"
    must: only
    words: "journaled effects follow accepted facts"
    answers:
      - {row: EFFECTS-BIND}
      - {row: COMMIT-FACTS}
      - {consumer: effD, setting: filter}
      - {invariant: C246}
      - {invariant: C251}
      - {client: "endpoint: commits through its mediated writer", of: endpoint}
      - {test: broker/services/commit.TestSubmit}
      - {test: broker/services/commit.TestSettle}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.14-008"
    digest: "8e503d51c2ed"
    must: only
    words: "composites work as advertised"
    answers:
      - {row: TIMER-FIRE-BIND}
      - {row: COMMIT-FACTS}
      - {invariant: C245}
      - {invariant: C254}
      - {client: "endpoint: implements what it advertises", of: endpoint}
      - {test: broker/services/commit.TestActions}
      - {test: broker/services/commit.TestCheckpoints}
      - {test: broker/services/commit.TestAttachments}
      - {test: broker/services/commit.TestGuards}
      - {departure: a-handle-is-verified-before-the-first-effect}
      - {test: broker/services/commit.TestFireMustMatchItsTimer}
      - {test: canonicalizer.TestModeAfterAKill}
      - {test: broker/services/commit.TestRestarts}
      - {test: cotal/session.TestSession}
      - {test: cotal/session.TestEveryEndHasItsReason}
  - id: "13.14-009"
    digest: "0ee4c776d3ac"
    must: never
    words: "operator tooling asserts the control line"
    answers:
      - {check: D004}
      - {test: doctor.TestEveryFaultAloneIsReported}
      - {script: doctor_output}
  - id: "13.14-010"
    digest: "c30564c23213"
    must: only
    words: "the largest fixture connects"
    answers:
      - {test: mint.TestConnectBytesIsWhatTheBrokerCounts}
      - {test: fixtures.TestConnectProof}
      - {test: fixtures.TestClientWithTheLargestCredentials}
  - id: "13.14-011"
    digest: "a0218f34f138"
    must: MUST
    words: "callers keep to their lifecycle"
    answers:
      - {profile: agent}
      - {invariant: C105}
      - {invariant: C201}
      - {invariant: C202}
      - {invariant: C209}
      - {invariant: C210}
      - {client: "caller: presents its own lifecycle's artifacts", of: caller, stranger: "the author chooses which handle to present"}
      - {test: broker/services/commit.TestHandlesInTheClient}
      - {test: compile.TestAppendixB}
  - id: "13.14-012"
    digest: "65ed1ecab7ab"
    must: only
    words: "ids within grammar and bounds"
    answers:
      - {grammar: id}
      - {grammar: goalId}
      - {client: "caller: reuses ids by the rules", of: caller}
      - {test: broker/services/commit.TestSubmit}
      - {test: ep.TestLongestSubject}
      - {test: cotal.TestCalls}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
  - id: "13.14-013"
    digest: "d03d0f6a86d0"
    must: never
    words: "refuse an unknown protocol, repeat no write"
    answers:
      - {client: "caller: refuses descriptors of an unknown protocol", of: caller}
      - {client: "caller: repeats no write without proof", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.14-014"
    digest: "c6c526d9cf6a"
    must: item
    words: "artifacts never change, and payloads are checked"
    answers:
      - {row: CONTRACT-PUBLISH}
      - {resource: EPC, setting: discard_new_per_subject}
      - {client: "endpoint: checks arguments and results", of: endpoint}
      - {test: broker/services/commit.TestArtifactsAreCreateOnly}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
      - {test: matrix.TestStoresAreAsSpecified}
      - {test: ep.TestSchemaProfile}
      - {test: ep.TestValidate}
      - {departure: schema-budgets-count-work}
  - id: "13.14-015"
    digest: "7f6faf742a65"
    must: item
    words: "each commit is checked, and a loser is told"
    answers:
      - {row: COMMIT-FACTS}
      - {client: "commit service: checks token, lease and epoch", of: service}
      - {test: broker/services/commit.TestPools}
      - {test: broker/services/commit.TestSettle}
      - {test: broker/services/commit.TestRestarts}
      - {test: broker/services/commit.TestFireLosesToAnExtension}
