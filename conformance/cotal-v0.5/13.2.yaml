section: "13.2"
title: "Grammar"
sentences:
  - id: "13.2-001"
    digest: "b86328390f2b"
    must: MUST NOT
    words: "no underscore in a label"
    answers:
      - {grammar: endpoint}
      - {test: ep.TestLabelHasNoUnderscore}
      - {test: wire.TestGrammarsAreTheContracts}
  - id: "13.2-002"
    digest: "c1620e27a093"
    must: MUST
    words: "third-party names are reverse-DNS"
    answers:
      - {grammar: endpoint}
      - {invariant: C143}
      - {invariant: C144}
      - {invariant: C230}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {script: plane_runs}
      - {planeless: "`mint` accepts a name of one label that is not a core name"}
  - id: "13.2-003"
    digest: "787e07a92f6d"
    must: only
    words: "minted under the owner of the domain"
    answers:
      - {client: "whoever mints: compares the domain claim", of: service}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {decision: "docs/design/cotal.md#registration"}
      - {script: plane_runs}
      - {planeless: "no domain claims exist, so `mint endpoint-serve` compares none"}
  - id: "13.2-004"
    digest: "da245c1e729c"
    must: never
    words: "a name's authority is its credential"
    answers:
      - {row: SERVE-ONE}
      - {row: SERVE-REPLY}
      - {invariant: C221}
      - {invariant: C231}
  - id: "13.2-005"
    digest: "c4d9fe6a6ee0"
    must: never
    words: "endpoint names form no dash-form"
    answers:
      - {test: matrix.TestConsumerNamesAreInjective}
      - {grammar: actor}
  - id: "13.2-006"
    digest: "8d7ea54cc1a7"
    must: never
    words: "the mode token routes"
    answers:
      - {row: EP-ONE}
      - {row: EP-ALL}
      - {row: EP-INST}
  - id: "13.2-007"
    digest: "c33e4badf897"
    must: only
    words: "the class rail is queue-qualified"
    answers:
      - {invariant: C140}
      - {row: SERVE-ONE}
      - {row: MANAGER-SERVE-ONE}
      - {row: DELIVERY-SERVE-ONE}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
  - id: "13.2-008"
    digest: "9aa47f7f0460"
    must: MUST
    words: "one outstanding call per nonce"
    answers:
      - {client: "caller: drops the older subscription of a nonce", of: caller}
      - {test: rail.TestRail}
  - id: "13.2-009"
    digest: "7caee239a34d"
    must: only
    words: "the target's UID stands in the body"
    answers:
      - {variant: target}
  - id: "13.2-010"
    digest: "8c8109fc0dc2"
    must: only
    words: "pin what is known at mint"
    answers:
      - {variant: target}
      - {row: RETIRE-REQUEST}
  - id: "13.2-011"
    digest: "7ad9f7c257f4"
    must: never
    words: "told apart by a token, not by arity"
    answers:
      - {variant: target}
      - {client: "parsers: dispatch on the mode token", of: endpoint}
      - {test: ep.TestSubjectForms}
  - id: "13.2-012"
    digest: "ee070d7d8eac"
    must: never
    words: "mode words are no owner tokens"
    answers:
      - {variant: target}
      - {grammar: owner}
  - id: "13.2-013"
    digest: "ef3566e1b3e3"
    must: MUST NOT
    words: "an undefined shape has no sender"
    answers:
      - {client: "endpoint handlers: drop undefined shapes", of: endpoint}
      - {test: ep.TestSubjectWithoutSender}
      - {test: rail.TestRail}
  - id: "13.2-014"
    digest: "1a3212c4b0b4"
    must: MUST NOT
    words: "subjects of at most 1024 bytes"
    answers:
      - {test: compile.TestRefusedRows}
      - {client: "endpoint: refuses longer subjects", of: endpoint}
      - {client: "caller: sends no longer subject", of: caller}
      - {test: ep.TestLongestSubject}
      - {test: ep.TestSubjectWithoutSender}
  - id: "13.2-015"
    digest: "d3322905ed9c"
    must: never
    words: "control lines leave room"
    answers:
      - {floor: max_control_line}
      - {check: D004}
  - id: "13.2-016"
    digest: "58469d0f6a51"
    must: never
    words: "self takes its target from the subject"
    answers:
      - {variant: target}
      - {invariant: C105}
      - {invariant: C203}
      - {invariant: C210}
      - {client: "endpoint: refuses a target in the body", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
  - id: "13.2-017"
    digest: "e3b8867809bc"
    must: NEVER
    words: "owner grants pin the target owner"
    answers:
      - {invariant: C106}
      - {invariant: C107}
      - {invariant: C211}
      - {invariant: C363}
      - {invariant: C368}
      - {invariant: C369}
      - {variant: target}
      - {variant: conferred-target}
  - id: "13.2-018"
    digest: "d20d419a7256"
    must: only
    words: "any is for operators"
    answers:
      - {invariant: C219}
      - {invariant: C132}
      - {row: CALL-MANAGER-ANY}
      - {residual: TARGET-ANY}
      - {decision: "conformance/departures.md#the-operator-grants-the-mode-any-132"}
  - id: "13.2-019"
    digest: "a5065751790a"
    must: only
    words: "handle pins a redeemed triple"
    answers:
      - {variant: target}
      - {invariant: C214}
      - {invariant: C215}
      - {invariant: C216}
      - {invariant: C371}
      - {invariant: C372}
      - {invariant: C373}
      - {invariant: C374}
      - {invariant: C375}
      - {invariant: C376}
      - {profile: redeemed}
      - {variant: conferred-target}
      - {test: broker/cotal.TestRedeemedHoldsExactlyTheGrants}
      - {test: broker/cotal.TestHandlesAcrossTakeoverAndRetirement}
  - id: "13.2-020"
    digest: "c6c512c70ddb"
    must: Never
    words: "no standing, no wildcard handle grant"
    answers:
      - {invariant: C214}
      - {invariant: C215}
      - {invariant: C216}
      - {invariant: C371}
      - {invariant: C372}
      - {invariant: C373}
      - {invariant: C374}
      - {invariant: C375}
      - {invariant: C376}
      - {grammar: owner}
      - {test: internal/proto/cotal/plane.TestNoStandingHandleGrant}
      - {script: plane_runs}
      - {planeless: "`mint` accepts an agent whose capabilities state a handle target, which is then a standing grant"}
  - id: "13.2-021"
    digest: "2e789f413d12"
    must: only
    words: "a redeemed target is checked for currency"
    answers:
      - {client: "endpoint handler: the target is still current", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
  - id: "13.2-022"
    digest: "950a02299f37"
    must: MUST
    words: "child: spawner checked against durable state"
    answers:
      - {client: "endpoint handler: fresh check of the spawner", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: broker/services/canonicalizer.TestModeChild}
      - {test: internal/proto/cotal/programs.TestSpawnerIsRecorded}
      - {test: broker/services/commit.TestAsRecorded}
  - id: "13.2-023"
    digest: "ffe88aa42c23"
    must: MUST
    words: "ledger: read afresh, fail closed"
    answers:
      - {client: "endpoint handler: fresh read of its ledger", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: broker/services/canonicalizer.TestModeLedger}
      - {test: broker/services/canonicalizer.TestModeChild}
      - {test: broker/services/commit.TestAsRecorded}
  - id: "13.2-024"
    digest: "e3b60eaf7e14"
    must: only
    words: "a wildcard ledger owner is for operators"
    answers:
      - {invariant: C217}
      - {invariant: C218}
      - {invariant: C377}
  - id: "13.2-025"
    digest: "5c9ec47fffda"
    must: never
    words: "no mode within reach of self or owner"
    answers:
      - {variant: target}
      - {invariant: C106}
      - {invariant: C205}
      - {invariant: C207}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.2-026"
    digest: "93b09616c6d5"
    must: MUST
    words: "target resolved right before the effect"
    answers:
      - {client: "endpoint handler: resolves, refuses mismatch and expiry", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
      - {test: ep.TestTargetInEveryMode}
  - id: "13.2-027"
    digest: "9a41faa0b623"
    must: never
    words: "the subject is the boundary"
    answers:
      - {client: "endpoint handler: authority from the subject alone", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: compile.TestGrantsOfParameters}
      - {test: rail.TestRail}
  - id: "13.2-028"
    digest: "608ff2af17a7"
    must: only
    words: "policy of a handler narrows"
    answers:
      - {client: "endpoint handler: its policy widens nothing", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.2-029"
    digest: "85099e5858d4"
    must: MUST
    words: "supplied reply targets are ignored"
    answers:
      - {residual: REQUEST-UNTRUSTED}
      - {client: "responder: derives the reply from the subject", of: endpoint}
      - {test: rail.TestRail}
  - id: "13.2-030"
    digest: "5383fafe619b"
    must: only
    words: "a caller reads its own rail, exact arity"
    answers:
      - {row: REPLY}
      - {test: compile.TestClosingOnBroker}
      - {test: compile.TestAppendixB}
      - {hygiene: A005}
  - id: "13.2-031"
    digest: "6dd36fea5633"
    must: never
    words: "a responder publishes under its own triple"
    answers:
      - {row: SERVE-REPLY}
      - {row: MANAGER-REPLY}
      - {row: DELIVERY-REPLY}
      - {invariant: C141}
      - {invariant: C613}
  - id: "13.2-032"
    digest: "f1a8953a9d30"
    must: only
    words: "addressing by secret nonce"
    answers:
      - {residual: REPLY-ADDRESS}
      - {residual: REPLY-UNTRUSTED}
      - {invariant: C140}
      - {decision: "conformance/departures.md#a-nonce-is-reused-after-its-answer-132"}
  - id: "13.2-033"
    digest: "64deb2cce71f"
    must: only
    words: "another incarnation refuses before effects"
    answers:
      - {client: "responder: refuses a foreign bind first", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
      - {test: cotal.TestCalls}
  - id: "13.2-034"
    digest: "6d445c09383b"
    must: never
    words: "bind narrows, and is no authority"
    answers:
      - {client: "caller: rejects an incoherent refusal", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.2-035"
    digest: "ddca49028569"
    must: only
    words: "caller checks against an older responder"
    answers:
      - {states: "describes a skewed pair"}
  - id: "13.2-036"
    digest: "68426165d363"
    must: MUST
    words: "nonce subscribed first, kept nowhere"
    answers:
      - {row: REPLY}
      - {client: "caller: subscribes before publishing, persists no nonce", of: caller}
      - {test: rail.TestRail}
  - id: "13.2-037"
    digest: "b6de13b47f6a"
    must: never
    words: "a successor hears no old replies"
    answers:
      - {states: "consequence of unpersisted nonces"}
  - id: "13.2-038"
    digest: "326e0adb675f"
    must: ONLY
    words: "record writes: epoch from the subject"
    answers:
      - {invariant: C229}
      - {row: RECW-CONSUME}
      - {client: "record writer: takes the epoch from the subject", of: service}
      - {test: broker/services/records.TestWriters}
  - id: "13.2-039"
    digest: "2e6c62949ea0"
    must: only
    words: "armed schedules are the timer writer's"
    answers:
      - {invariant: C253}
      - {row: TIMERW-ARM}
      - {residual: TIMER-FORGE}
      - {client: "timer writer: target from the request's subject", of: service}
      - {test: broker/services/timers.TestWriter}
  - id: "13.2-040"
    digest: "4b29e03d4161"
    must: only
    words: "instances request schedules, nobody fires"
    answers:
      - {row: TIMER-REQUEST}
      - {invariant: C222}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C254}
      - {resource: EPT_REQ, setting: allow_msg_schedules}
      - {departure: a-serve-credential-gets-only-the-rows-that-it-uses}
  - id: "13.2-041"
    digest: "1ac90fdd4915"
    must: only
    words: "reserved families of facts"
    answers:
      - {row: CANON-DECIDE}
      - {row: COMMIT-FACTS}
      - {invariant: C241}
      - {invariant: C245}
      - {resource: EPF, setting: discard_new_per_subject}
  - id: "13.2-042"
    digest: "5ba96a7d5c16"
    must: only
    words: "facts by their mediated writer"
    answers:
      - {invariant: C240}
      - {invariant: C241}
      - {invariant: C242}
      - {invariant: C243}
      - {invariant: C244}
      - {invariant: C245}
      - {invariant: C246}
  - id: "13.2-043"
    digest: "078213538ac4"
    must: row
    words: "a class request with no target"
    answers:
      - {row: EP-ONE}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-044"
    digest: "143bea53c49f"
    must: row
    words: "a class request with the mode self"
    answers:
      - {row: EP-ONE}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-045"
    digest: "61c18851c6cf"
    must: row
    words: "a class request with the modes owner and any"
    answers:
      - {row: EP-ONE}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-046"
    digest: "c210d4b48b4f"
    must: row
    words: "a class request with the modes child and ledger"
    answers:
      - {row: EP-ONE}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-047"
    digest: "06058ac34a67"
    must: row
    words: "a class request with the mode handle"
    answers:
      - {row: EP-ONE}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-048"
    digest: "83f28de8db91"
    must: row
    words: "the subject of a scatter"
    answers:
      - {row: EP-ALL}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-049"
    digest: "7c7c3da53b13"
    must: row
    words: "the subject of a request to one instance"
    answers:
      - {row: EP-INST}
      - {variant: target}
      - {test: ep.TestSubjectForms}
  - id: "13.2-050"
    digest: "80360f51a0f8"
    must: row
    words: "the subject of a reply"
    answers:
      - {row: SERVE-REPLY}
      - {row: REPLY}
      - {test: ep.TestReplySubject}
  - id: "13.2-051"
    digest: "f7da03600031"
    must: row
    words: "the subject of an event"
    answers:
      - {row: EVENTS}
      - {resource: EPE, setting: subjects}
  - id: "13.2-052"
    digest: "afbfa5236a39"
    must: row
    words: "the subject of a fact"
    answers:
      - {row: CANON-DECIDE}
      - {row: COMMIT-FACTS}
      - {resource: EPF, setting: subjects}
  - id: "13.2-053"
    digest: "0678805fd032"
    must: row
    words: "the subject of a submission"
    answers:
      - {row: EP-SUBMIT}
      - {resource: EPJ, setting: subjects}
      - {test: ep.TestSubjectForms}
      - {test: broker/services/commit.TestAsRecorded}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.2-054"
    digest: "49ff87d9dee5"
    must: row
    words: "the three subjects of a timer"
    answers:
      - {row: TIMER-REQUEST}
      - {row: TIMERW-ARM}
      - {row: TIMER-FIRE}
      - {resource: EPT_REQ, setting: subjects}
      - {resource: EPT, setting: subjects}
  - id: "13.2-055"
    digest: "e6f48056e1cc"
    must: row
    words: "an artifact is stored under its digest"
    answers:
      - {row: CONTRACT-PUBLISH}
      - {grammar: digest}
      - {resource: EPC, setting: subjects}
      - {resource: EPC, setting: max_msgs_per_subject}
      - {test: broker/services/commit.TestArtifactsAreCreateOnly}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.2-056"
    digest: "67fd4a120120"
    must: row
    words: "a pool item is stored under its acceptance"
    answers:
      - {row: CANON-ENQUEUE}
      - {row: RECONCILE-ITEM}
      - {resource: EPW, setting: subjects}
      - {resource: EPW, setting: max_msgs_per_subject}
  - id: "13.2-057"
    digest: "3653c595af48"
    must: row
    words: "the two subjects of a session"
    answers:
      - {row: SESSION-IN}
      - {row: SESSION-OUT}
      - {test: broker/cotal.TestSessionHalves}
