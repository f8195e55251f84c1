section: "13.3"
title: "Envelope"
sentences:
  - id: "13.3-001"
    digest: "4137b01e1395"
    must: MUST
    words: "request: schema version"
    answers:
      - {client: "endpoint: refuses other envelope versions", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-002"
    digest: "4137b01e1395"
    must: MUST
    words: "request: caller's id"
    answers:
      - {grammar: id}
      - {client: "caller: one id per request", of: caller}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
  - id: "13.3-003"
    digest: "21ae26c2ffa8"
    must: never
    words: "the id is the idempotency key, by decision CAS"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {row: CANON-DECIDE}
      - {client: "canonicalizer: keys decisions by the id", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: broker/services/commit.TestSubmit}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.3-004"
    digest: "4137b01e1395"
    must: MUST
    words: "request: operation"
    answers:
      - {client: "caller: names endpoint, command, digests", of: caller}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
      - {test: ep.TestEnvelopeFieldNames}
  - id: "13.3-005"
    digest: "def67ba2e144"
    must: MUST
    words: "the operation agrees with the subject"
    answers:
      - {client: "endpoint: refuses an op-mismatch", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-006"
    digest: "5188841357d6"
    must: REQUIRED
    words: "both digests on all but describe"
    answers:
      - {row: DESCRIBE}
      - {client: "caller: pins both digests", of: caller}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
      - {test: ep.TestDescribeTakesNoDigestsAndNoBind}
  - id: "13.3-007"
    digest: "36769dcfa606"
    must: never
    words: "missing or foreign digest refused first"
    answers:
      - {client: "endpoint: refuses before any effect", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-008"
    digest: "4137b01e1395"
    must: MUST
    words: "request: class"
    answers:
      - {client: "caller: declares the class", of: caller}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
  - id: "13.3-009"
    digest: "8472b400ba21"
    must: MUST
    words: "the class is the command's"
    answers:
      - {client: "endpoint: refuses a class-mismatch", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-010"
    digest: "5d77849bd916"
    must: never
    words: "record is no request class"
    answers:
      - {record: command-grant}
      - {record: serve-command}
  - id: "13.3-011"
    digest: "4137b01e1395"
    must: MUST
    words: "request: is a reply expected"
    answers:
      - {client: "caller: states call or cast", of: caller}
      - {test: cotal.TestCalls}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-012"
    digest: "0f9b95e69e02"
    must: MUST NOT
    words: "casts get no reply"
    answers:
      - {client: "responder: publishes nothing on a cast", of: endpoint}
      - {test: rail.TestRail}
  - id: "13.3-013"
    digest: "fc10789566de"
    must: never
    words: "one shape for call and cast"
    answers:
      - {row: EP-ONE}
      - {row: EP-ALL}
      - {row: EP-INST}
  - id: "13.3-014"
    digest: "271eeb984520"
    must: MUST
    words: "goal id for actions"
    answers:
      - {grammar: goalId}
      - {client: "caller: generates the goal id", of: caller}
      - {test: broker/services/commit.TestSubmit}
      - {test: ep.TestRequestCheck}
      - {test: canonicalizer.TestDecisions}
      - {test: ep.TestEnvelopeFieldNames}
  - id: "13.3-015"
    digest: "a4b7c14c5970"
    must: never
    words: "self and untargeted carry no target"
    answers:
      - {variant: target}
      - {client: "endpoint: refuses a supplied target", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-016"
    digest: "79d843f63524"
    must: MUST
    words: "target owner equals its token"
    answers:
      - {client: "endpoint: compares body and subject", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: ep.TestTargetInEveryMode}
  - id: "13.3-017"
    digest: "c362e604e725"
    must: MUST
    words: "actor and UID against the mapping"
    answers:
      - {variant: target}
      - {client: "endpoint: compares with the current mapping", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: ep.TestRequestCheck}
  - id: "13.3-018"
    digest: "64ab3e568045"
    must: MUST
    words: "another incarnation refuses a bind"
    answers:
      - {client: "responder: refuses ahead of the gate", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-019"
    digest: "06ed8429fd9a"
    must: MUST
    words: "bind on inst names the subject's instance"
    answers:
      - {row: EP-INST}
      - {client: "endpoint: compares bind and subject", of: endpoint}
      - {test: ep.TestRequestCheck}
  - id: "13.3-020"
    digest: "bc4c68ac7f5d"
    must: only
    words: "bind confers nothing"
    answers:
      - {states: "why bind attenuates"}
  - id: "13.3-021"
    digest: "4137b01e1395"
    must: MUST
    words: "request: sender"
    answers:
      - {client: "caller: names itself", of: caller}
      - {test: rail.TestRail}
      - {test: ep.TestRequestCheck}
  - id: "13.3-022"
    digest: "d2c59a375e24"
    must: MUST
    words: "sender principal and UID are the subject's"
    answers:
      - {invariant: C201}
      - {invariant: C202}
      - {invariant: C209}
      - {client: "endpoint: compares from with the subject", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.3-023"
    digest: "20f8cbbd2cd2"
    must: MUST
    words: "deadline on calls and submissions"
    answers:
      - {client: "caller: states a deadline", of: caller}
      - {test: cotal.TestCalls}
      - {test: ep.TestRequestCheck}
      - {test: canonicalizer.TestDecisions}
  - id: "13.3-024"
    digest: "89a9bf7ef1ef"
    must: never
    words: "the deadline is bounded"
    answers:
      - {client: "endpoint: refuses an unbounded deadline", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
  - id: "13.3-025"
    digest: "b2657b35d939"
    must: never
    words: "digest over the auth slot as carried"
    answers:
      - {client: "canonicalizer: digests the carried bytes", of: service}
      - {test: wire/ep.TestFingerprint}
  - id: "13.3-026"
    digest: "b85bb04bc863"
    must: never
    words: "no second canonical form of the slot"
    answers:
      - {client: "canonicalizer: digests bytes, re-encodes nothing", of: service}
      - {test: wire/ep.TestFingerprint}
  - id: "13.3-027"
    digest: "4137b01e1395"
    must: MUST
    words: "reply: version"
    answers:
      - {client: "responder: states the version", of: endpoint}
      - {test: rail.TestRail}
      - {test: ep.TestParseReply}
  - id: "13.3-028"
    digest: "4137b01e1395"
    must: MUST
    words: "reply: id"
    answers:
      - {client: "responder: echoes the id", of: endpoint}
      - {test: rail.TestRail}
      - {test: ep.TestParseReply}
  - id: "13.3-029"
    digest: "4137b01e1395"
    must: MUST
    words: "reply: ok"
    answers:
      - {client: "responder: states ok", of: endpoint}
      - {test: rail.TestRail}
      - {test: ep.TestParseReply}
      - {test: ep.TestEnvelopeFieldNames}
  - id: "13.3-030"
    digest: "46e8b6b6a805"
    must: only
    words: "outcome by whether the handler ran"
    answers:
      - {client: "responder: states whether the handler ran", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: ep.TestEnvelopeFieldNames}
      - {test: rail.TestRail}
  - id: "13.3-031"
    digest: "941c264c6d90"
    must: MUST
    words: "doubt is unknown"
    answers:
      - {client: "responder: says unknown, never guesses", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.3-032"
    digest: "dd9e5ad76176"
    must: MUST
    words: "no outcome reads as unknown"
    answers:
      - {client: "caller: reads omission as unknown", of: caller}
      - {test: ep.TestParseReply}
      - {test: cotal.TestCalls}
  - id: "13.3-033"
    digest: "f0da81c11067"
    must: only
    words: "outcome is of a reply"
    answers:
      - {states: "delimits the field"}
  - id: "13.3-034"
    digest: "fbe086e5641b"
    must: MUST
    words: "a caller classifies its own refusals"
    answers:
      - {client: "caller: classifies by what it observed", of: caller}
      - {test: cotal.TestCalls}
      - {test: rail.TestRail}
  - id: "13.3-035"
    digest: "4462a2c4e081"
    must: never
    words: "nothing was published"
    answers:
      - {states: "names the first case"}
  - id: "13.3-036"
    digest: "135aabcb9019"
    must: MUST
    words: "unpublished is not executed"
    answers:
      - {client: "caller: classifies as not executed", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.3-037"
    digest: "d4eec3d18229"
    must: MUST
    words: "a held refusal's outcome is adopted"
    answers:
      - {client: "caller: adopts the responder's outcome", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.3-038"
    digest: "d30283967451"
    must: MUST
    words: "no-responders trusted on the sentinel alone"
    answers:
      - {client: "caller: trusts no other subject's status", of: caller}
      - {test: cotal.TestCalls}
      - {test: rail.TestRail}
  - id: "13.3-039"
    digest: "c53223a77738"
    must: only
    words: "silence is the one unknown"
    answers:
      - {states: "names the last case"}
  - id: "13.3-040"
    digest: "bbc168aea794"
    must: MUST NOT
    words: "a reply proves handling alone"
    answers:
      - {client: "caller: infers no execution from arrival", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.3-041"
    digest: "aef08ff8704a"
    must: never
    words: "why outcome exists"
    answers:
      - {states: "the reason for the field"}
  - id: "13.3-042"
    digest: "f6955d6299b1"
    must: MUST NOT
    words: "outcome reports no goal"
    answers:
      - {client: "responder: goals report by facts", of: endpoint}
      - {test: broker/services/commit.TestSubmit}
  - id: "13.3-043"
    digest: "a546a077ccc2"
    must: only
    words: "payload claims of identity are display"
    answers:
      - {invariant: C141}
      - {invariant: C613}
      - {client: "caller: reads the responder from the subject", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.3-044"
    digest: "080fdeb3639d"
    must: only
    words: "envelopes narrow, never widen"
    answers:
      - {client: "handlers: honor nothing beyond the grant", of: endpoint}
      - {test: rail.TestRail}
      - {test: broker/services/commit.TestBeforeTheEffect}
  - id: "13.3-045"
    digest: "3db54c6ab914"
    must: only
    words: "authority comes by redemption"
    answers:
      - {profile: redeemed}
      - {test: broker/cotal.TestRedeemedHoldsExactlyTheGrants}
      - {test: broker/cotal.TestRedemptionRefuses}
  - id: "13.3-046"
    digest: "eb9f0abbdb80"
    must: only
    words: "extension codes under reverse-DNS"
    answers:
      - {client: "extensions: prefix their error codes", of: endpoint}
      - {test: ep.TestParseReply}
      - {test: program.TestOneProcessForEachRequest}
  - id: "13.3-047"
    digest: "f4eec7907996"
    must: row
    words: "arguments are checked first"
    answers:
      - {client: "endpoint: checks them against the input schema", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: cotal.TestCalls}
  - id: "13.3-048"
    digest: "9be037db0d0d"
    must: row
    words: "the trace context is passed on"
    answers:
      - {client: "endpoint: passes it to calls and events", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: broker/services/commit.TestSubmit}
      - {test: ep.TestEnvelopeFieldNames}
      - {test: canonicalizer.TestDecisions}
      - {departure: effects-and-receipts-have-no-trace-context}
  - id: "13.3-049"
    digest: "40d495e5b930"
    must: row
    words: "only a success has data, which fits its schema"
    answers:
      - {client: "responder: checks the output schema", of: endpoint}
      - {client: "caller: refuses data beside an error", of: caller}
      - {test: cotal.TestCalls}
      - {test: ep.TestParseReply}
  - id: "13.3-050"
    digest: "e602b7514067"
    must: row
    words: "the members of a failure"
    answers:
      - {client: "responder: states code and outcome", of: endpoint}
      - {client: "caller: refuses a failure without an error", of: caller}
      - {test: cotal.TestCalls}
      - {test: ep.TestParseReply}
      - {test: ep.TestEnvelopeFieldNames}
  - id: "13.3-051"
    digest: "580a98ae90cc"
    must: row
    words: "a reply may have a receipt"
    answers:
      - {states: "an optional field, unused here"}
