section: "13.9"
title: "Authority boundary"
sentences:
  - id: "13.9-001"
    digest: "e6f4134fcf8d"
    must: only
    words: "answering rests on the nonce, safe as class rails are queued"
    answers:
      - {invariant: C140}
      - {invariant: C231}
      - {row: SERVE-ONE}
      - {row: MANAGER-SERVE-ONE}
      - {row: DELIVERY-SERVE-ONE}
      - {row: LISTENER-SERVE}
      - {test: subject.TestP6}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
      - {residual: REPLY-ADDRESS}
      - {residual: REPLY-UNTRUSTED}
      - {decision: "conformance/departures.md#a-nonce-is-reused-after-its-answer-132"}
  - id: "13.9-002"
    digest: "8067194896ba"
    must: never
    words: "each target mode states what the broker holds"
    answers:
      - {variant: target}
      - {invariant: C105}
      - {invariant: C203}
      - {invariant: C210}
      - {row: EP-ONE}
      - {row: EP-ALL}
      - {row: EP-INST}
  - id: "13.9-003"
    digest: "25f36c8117c5"
    must: only
    words: "a handle's target triple is held by the broker"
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
      - {invariant: C377}
      - {client: "endpoint's validator: checks the mapping's currency", of: endpoint}
      - {invariant: C208}
      - {invariant: C213}
      - {test: cotal.TestCalls}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-004"
    digest: "66ca2c5e1181"
    must: only
    words: "dynamic relations are the validator's, under the grant"
    answers:
      - {variant: target}
      - {residual: REQUEST-UNTRUSTED}
      - {client: "endpoint's validator: refuses what it cannot prove", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: canonicalizer.TestModeChild}
      - {test: canonicalizer.TestModeLedger}
      - {test: broker/services/commit.TestAsRecorded}
      - {test: broker/services/commit.TestSettle}
      - {test: broker/services/commit.TestPools}
  - id: "13.9-005"
    digest: "a944ebf535e1"
    must: only
    words: "a handler takes away and never adds"
    answers:
      - {client: "endpoint handler: refuses more than the broker does", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.9-006"
    digest: "8e6b7f422eed"
    must: only
    words: "epochs fence five planes and no more"
    answers:
      - {invariant: C141}
      - {invariant: C221}
      - {invariant: C222}
      - {invariant: C223}
      - {invariant: C613}
      - {row: SERVE-REPLY}
      - {row: EVENTS}
      - {row: RECORD-INGRESS}
      - {row: TIMER-REQUEST}
      - {row: SESSION-OUT}
      - {residual: INGRESS-EPOCH}
  - id: "13.9-007"
    digest: "047bd1b56a3f"
    must: never
    words: "requests and records are fenced by other means"
    answers:
      - {residual: INGRESS-EPOCH}
      - {row: RECORD-INGRESS}
      - {row: RECW-GET}
      - {row: LEDGER-EVICT}
      - {row: EVICT}
      - {test: broker/cotal.TestLifeOfAnInstance}
      - {test: compile.TestControlProfiles}
      - {test: broker/services/records.TestWriters}
  - id: "13.9-008"
    digest: "8837dc9a622f"
    must: only
    words: "a command wildcard for a capability of all commands"
    answers:
      - {row: EP-ONE-WHOLE}
      - {row: EP-ALL-WHOLE}
      - {row: EP-INST-WHOLE}
      - {row: EP-SUBMIT-WHOLE}
      - {decision: "docs/design/compiler.md#wildcards-for-endpoints-and-commands"}
      - {record: capability}
      - {test: compile.TestWhole}
      - {test: compile.TestWholeExhaustive}
      - {script: capabilities_bad_input}
      - {client: "whoever mints: lists all that is registered", of: service}
  - id: "13.9-009"
    digest: "df5214cb3936"
    must: never
    words: "no endpoint wildcard but the declared one"
    answers:
      - {grammar: endpoint}
      - {row: DESCRIBE}
      - {invariant: C402}
      - {invariant: C403}
      - {invariant: C404}
      - {hygiene: A011}
      - {decision: "docs/design/compiler.md#wildcards-for-endpoints-and-commands"}
  - id: "13.9-010"
    digest: "d2fbf4e0cf73"
    must: never
    words: "child and ledger are rails of their own"
    answers:
      - {variant: target}
      - {invariant: C106}
      - {invariant: C107}
      - {invariant: C204}
      - {invariant: C205}
      - {invariant: C206}
      - {invariant: C211}
      - {invariant: C212}
  - id: "13.9-011"
    digest: "51eb36826353"
    must: MUST
    words: "the size envelope is measured with a maximum fixture"
    answers:
      - {script: mint}
      - {test: mint.TestGateIsExact}
      - {decision: "docs/fixtures.md#the-gate-and-the-margin"}
      - {script: fixtures}
      - {test: fixtures.TestCoverage}
      - {decision: "docs/fixtures.md#why-fixtures-are-reproducible"}
      - {decision: "docs/design/compiler.md#the-smallest-equal-set"}
      - {test: compile.TestMaxAgentFits}
      - {script: max_agent}
      - {test: fixtures.TestMaximumAgentSizes}
      - {departure: the-maximum-agent-fits-only-with-mediated-reads}
  - id: "13.9-012"
    digest: "1001bb48878b"
    must: MUST
    words: "an oversized credential is refused before it exists"
    answers:
      - {script: mint}
      - {test: mint.TestGateIsExact}
      - {test: mint.TestGateOrder}
      - {script: max_agent}
      - {profile: agent}
      - {profile: endpoint-serve}
  - id: "13.9-013"
    digest: "67c8e989ee40"
    must: MUST
    words: "the gate is below what CONNECT can carry"
    answers:
      - {decision: "docs/fixtures.md#the-gate-and-the-margin"}
      - {check: D004}
      - {script: mint}
      - {test: matrix.TestLoadErrors}
      - {floor: max_control_line}
      - {test: mint.TestConnectBytesIsWhatTheBrokerCounts}
  - id: "13.9-014"
    digest: "ad38e1a2f6e6"
    must: never
    words: "one queued subscription per registered command"
    answers:
      - {row: SERVE-ONE}
      - {row: SERVE-ALL}
      - {row: SERVE-INST}
      - {row: MANAGER-SERVE-ONE}
      - {row: DELIVERY-SERVE-ONE}
      - {invariant: C140}
      - {test: compile.TestHostProfiles}
      - {test: compile.TestControlProfiles}
      - {hygiene: A011}
  - id: "13.9-015"
    digest: "4dfb8699213a"
    must: only
    words: "sessions are not in a standing serve grant"
    answers:
      - {invariant: C226}
      - {invariant: C227}
      - {row: SESSION-IN}
      - {row: SESSION-OUT}
      - {row: SESSION-IN-READ}
      - {row: SESSION-OUT-READ}
  - id: "13.9-016"
    digest: "051cbbcfdc27"
    must: never
    words: "grants come from the classified matrix"
    answers:
      - {test: matrix.TestLoadErrors}
      - {test: grantee.TestShippedRowsAreReached}
      - {script: matrix}
      - {hygiene: A011}
  - id: "13.9-017"
    digest: "f94c4d85aed0"
    must: never
    words: "reading, acknowledging and deleting are rows too"
    answers:
      - {row: CANON-CONSUME}
      - {row: POOL-BIND}
      - {row: EFFECTS-BIND}
      - {row: READER-DEC-BIND}
      - {row: DEPROV-DEC}
      - {row: CANON-FACTS-GET}
      - {invariant: C251}
      - {invariant: C229}
      - {invariant: C252}
      - {invariant: C228}
      - {invariant: C246}
      - {hygiene: A011}
  - id: "13.9-018"
    digest: "e2aa938ebfc4"
    must: only
    words: "the grant id has no separator, so eve_ names split one way"
    answers:
      - {grammar: gid}
      - {consumer: eveD, setting: name}
      - {test: matrix.TestConsumerNamesAreInjective}
      - {test: compile.TestTokensOfGrants}
  - id: "13.9-019"
    digest: "12acc4bd4653"
    must: ONLY
    words: "reader durables: made by one, bound by another, named exactly"
    answers:
      - {row: READER-DEC-BIND}
      - {row: READER-GOAL-BIND}
      - {row: READER-EVE-BIND}
      - {row: READER-PROGRESS-BIND}
      - {row: READER-REC-BIND}
      - {invariant: C272}
      - {invariant: C228}
      - {invariant: C246}
      - {consumer: decD, setting: name}
      - {consumer: goalD, setting: name}
      - {consumer: eveD, setting: name}
      - {consumer: recD, setting: name}
      - {invariant: C391}
      - {invariant: C392}
      - {invariant: C393}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-020"
    digest: "d6dec45aa7db"
    must: never
    words: "grant id and index keep one lifecycle's readers apart"
    answers:
      - {grammar: gid}
      - {grammar: index}
      - {consumer: eveD, setting: unique}
      - {consumer: recD, setting: unique}
      - {row: DEPROV-EVE}
      - {row: DEPROV-REC}
      - {test: matrix.TestConsumerNamesAreInjective}
      - {test: compile.TestGrantsOfParameters}
      - {test: compile.TestTokensOfGrants}
      - {client: "provisioner: assigns grant ids and sorts subtrees", of: service}
      - {decision: "conformance/departures.md#the-provisioner-is-told-the-grant-id-139"}
  - id: "13.9-021"
    digest: "44591497ffee"
    must: never
    words: "a wildcard is a token, so names are literal"
    answers:
      - {test: subject.TestP13}
      - {test: compile.TestRefusedRows}
      - {hygiene: A007}
      - {invariant: C391}
      - {invariant: C392}
      - {invariant: C393}
  - id: "13.9-022"
    digest: "b24356ed506a"
    must: only
    words: "nobody untrusted reads a control-surface stream raw"
    answers:
      - {invariant: C273}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C285}
      - {invariant: C250}
      - {invariant: C287}
      - {invariant: C228}
      - {invariant: C295}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestAppendixB}
      - {test: reads.TestNoRawReads}
  - id: "13.9-023"
    digest: "2095e7951da8"
    must: only
    words: "the destination is what no grant confines"
    answers:
      - {residual: REDIRECT-STATUS}
      - {residual: REDIRECT-STORED}
      - {residual: REDIRECT-STORED-GET}
      - {decision: "docs/design/cotal.md#topologies"}
      - {test: spacetest.TestRedirects}
  - id: "13.9-024"
    digest: "38dcf079aece"
    must: never
    words: "callers read over their own rails or through the mediator"
    answers:
      - {row: REPLY}
      - {row: EP-GOAL}
      - {row: EP-EVENTS}
      - {row: READER-REPLY}
      - {row: READER-DEC-BIND}
      - {row: READER-GOAL-BIND}
      - {row: READER-EVE-BIND}
      - {row: READER-REC-BIND}
      - {invariant: C231}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C228}
      - {client: "read mediator: re-authorizes each read", of: service}
      - {test: reads.TestReads}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-025"
    digest: "3cf322eb8ac1"
    must: only
    words: "the mediator delivers to the caller it authorized"
    answers:
      - {profile: read-mediator}
      - {row: READER-REPLY}
      - {residual: READER-ALL}
      - {client: "read mediator: answers the authorized caller alone", of: service}
      - {test: reads.TestReads}
      - {test: compile.TestControlProfiles}
      - {departure: the-read-mediator-has-no-row-for-receipts}
      - {departure: a-read-by-name-is-a-message-get}
      - {test: internal/proto/cotal/plane.TestServicePrincipals}
  - id: "13.9-026"
    digest: "af730634b1a8"
    must: never
    words: "raw reads stay with infrastructure"
    answers:
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C250}
      - {invariant: C287}
      - {invariant: C228}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestAppendixB}
      - {test: reads.TestNoRawReads}
  - id: "13.9-027"
    digest: "f9cec3bfcf2d"
    must: MUST
    words: "consumer creates are infrastructure's, with whole filters"
    answers:
      - {invariant: C273}
      - {invariant: C272}
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C251}
      - {invariant: C229}
      - {invariant: C252}
      - {invariant: C255}
      - {invariant: C295}
      - {test: compile.TestRefusedRows}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestGrantsOfParameters}
      - {invariant: C390}
      - {invariant: C391}
  - id: "13.9-028"
    digest: "cc30ba518f61"
    must: MUST
    words: "the untrusted profiles pass the audit, Appendix B included"
    answers:
      - {invariant: C273}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C285}
      - {invariant: C250}
      - {invariant: C287}
      - {invariant: C228}
      - {invariant: C251}
      - {invariant: C229}
      - {invariant: C252}
      - {invariant: C255}
      - {invariant: C295}
      - {test: audit.TestShippedContracts}
      - {test: invariants.TestShippedInvariantsFire}
      - {script: audit}
  - id: "13.9-029"
    digest: "2385ba1f448e"
    must: ONLY
    words: "message gets belong to named trusted readers"
    answers:
      - {invariant: C273}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C285}
      - {row: LEDGER-GET}
      - {row: MAPPING-GET}
      - {row: REG-GET}
      - {row: CANON-FACTS-GET}
      - {row: CANON-POOL-PROBE}
      - {row: COMMIT-FACTS-GET}
      - {row: COMMIT-RECORDS-GET}
      - {row: RECW-GET}
      - {invariant: C121}
      - {invariant: C120}
      - {row: READER-FACTS-GET}
      - {departure: a-read-by-name-is-a-message-get}
  - id: "13.9-030"
    digest: "65daa8f3d8bb"
    must: ONLY
    words: "an active mapping gives the epoch; the timer writer's two reads"
    answers:
      - {invariant: C272}
      - {invariant: C253}
      - {row: RECW-GET}
      - {row: TIMERW-RECORDS-GET}
      - {row: TIMERW-ARMED-GET}
      - {client: "record writer: refuses unless the mapping is active", of: service}
      - {test: broker/services/records.TestWriters}
      - {test: broker/services/timers.TestWriter}
      - {test: compile.TestControlProfiles}
  - id: "13.9-031"
    digest: "6070e8a72bff"
    must: never
    words: "the fire handler settles without a records read"
    answers:
      - {departure: the-commit-service-writes-leases-and-settles-timers}
      - {invariant: C272}
      - {row: TIMER-FIRE-BIND}
      - {row: MANAGER-TIMER-FIRE-BIND}
      - {client: "fire handler: settles by a revision-pinned write", of: service}
      - {test: broker/services/commit.TestSettle}
      - {test: compile.TestControlProfiles}
      - {test: store.TestStores}
      - {test: broker/services/commit.TestFireLosesToAnExtension}
  - id: "13.9-032"
    digest: "4717059d2187"
    must: never
    words: "use decides whether a read fences"
    answers:
      - {states: "definition of a fencing read"}
  - id: "13.9-033"
    digest: "8a8d068521ef"
    must: MUST
    words: "fencing reads ask the leader"
    answers:
      - {invariant: C287}
      - {row: CANON-FACTS-GET}
      - {row: CANON-POOL-PROBE}
      - {row: COMMIT-FACTS-GET}
      - {row: COMMIT-RECORDS-GET}
      - {row: OBLIG-RECORDS-GET}
      - {row: OBLIG-FACTS-GET}
      - {row: REG-GET}
      - {row: RECW-GET}
      - {row: TIMERW-RECORDS-GET}
      - {row: LEDGER-GET}
      - {resource: auth, setting: allow_direct}
  - id: "13.9-034"
    digest: "58a173d05d0c"
    must: MUST
    words: "and the primary store, no copy of it"
    answers:
      - {resource: EPF, setting: protect}
      - {resource: EPW, setting: protect}
      - {resource: EPT, setting: protect}
      - {resource: records, setting: protect}
      - {resource: auth, setting: protect}
      - {test: resources.TestWeakens}
      - {test: matrix.TestStatedStores}
      - {test: ledger.TestWrongShapes}
  - id: "13.9-035"
    digest: "a5ce5670729c"
    must: only
    words: "Direct Get serves what fences nothing"
    answers:
      - {invariant: C250}
      - {invariant: C287}
      - {row: CONTRACT-READ}
      - {resource: EPC, setting: allow_direct}
  - id: "13.9-036"
    digest: "986527d42931"
    must: MUST NOT
    words: "a bucket's Direct Get is no way to fence"
    answers:
      - {invariant: C287}
      - {test: compile.TestSoleHolders}
      - {test: compile.TestControlProfiles}
      - {test: store.TestStores}
  - id: "13.9-037"
    digest: "9caf4025e9ac"
    must: never
    words: "the write fences, the read does not"
    answers:
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "writers: fence by revision or create", of: service}
      - {test: ledger.TestRefusedWrites}
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: store.TestStores}
      - {test: broker/services/commit.TestFireLosesToAnExtension}
  - id: "13.9-038"
    digest: "3b4ad59c4ace"
    must: only
    words: "a caller hears its own reply rail"
    answers:
      - {row: REPLY}
      - {test: compile.TestAppendixB}
      - {test: compile.TestHostProfiles}
      - {test: compile.TestControlProfiles}
  - id: "13.9-039"
    digest: "0281b8389115"
    must: ONLY
    words: "per command: queued one, plain all, exact inst"
    answers:
      - {row: SERVE-ONE}
      - {row: SERVE-ALL}
      - {row: SERVE-INST}
      - {row: SERVE-ONE-DESCRIBE}
      - {row: SERVE-ONE-CANCEL}
      - {invariant: C140}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
  - id: "13.9-040"
    digest: "baf9f53daeca"
    must: only
    words: "the canonicalizer's durable, acknowledged after the decision"
    answers:
      - {row: CANON-CONSUME}
      - {consumer: canonD, setting: filter}
      - {invariant: C251}
      - {invariant: C335}
      - {client: "canonicalizer: acknowledges after decision and enqueue", of: service}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: compile.TestControlProfiles}
      - {test: canonicalizer.TestQuarantineComesFirst}
  - id: "13.9-041"
    digest: "d704ff5f6ba6"
    must: only
    words: "canonicalizer writes decisions, quarantine and binds"
    answers:
      - {row: CANON-DECIDE}
      - {invariant: C240}
      - {invariant: C241}
      - {invariant: C242}
      - {invariant: C246}
      - {invariant: C616}
      - {resource: EPF, setting: discard_new_per_subject}
      - {residual: DECIDE-ANY}
  - id: "13.9-042"
    digest: "ca07bddf6c45"
    must: ONLY
    words: "its reads of facts, terminals included, never written"
    answers:
      - {row: CANON-FACTS-GET}
      - {invariant: C244}
      - {invariant: C246}
      - {invariant: C287}
      - {residual: BODY-READ}
      - {client: "canonicalizer: reads its own families", of: service}
      - {test: canonicalizer.TestReconciliation}
      - {test: compile.TestControlProfiles}
      - {test: canonicalizer.TestDecisions}
  - id: "13.9-043"
    digest: "c0d87838407e"
    must: only
    words: "of durable reads the caller has the reply rail"
    answers:
      - {row: REPLY}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C228}
  - id: "13.9-044"
    digest: "3cefae92ddd2"
    must: only
    words: "live progress comes by an own subscription"
    answers:
      - {row: EP-GOAL}
      - {row: EP-EVENTS}
      - {residual: EVENT-READ}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-045"
    digest: "ae5486b104b7"
    must: never
    words: "the mediator owns the reader durables"
    answers:
      - {row: READER-DEC-BIND}
      - {row: READER-GOAL-BIND}
      - {row: READER-EVE-BIND}
      - {row: READER-PROGRESS-BIND}
      - {row: READER-REC-BIND}
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C228}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
  - id: "13.9-046"
    digest: "deeefc873973"
    must: only
    words: "instances share and bind one effects durable"
    answers:
      - {row: EFFECTS-BIND}
      - {row: MANAGER-EFFECTS-BIND}
      - {row: PROV-EFFECTS}
      - {consumer: effD, setting: filter}
      - {consumer: effD, setting: ack}
      - {invariant: C246}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestGrantsOfParameters}
      - {test: matrix.TestStatedConsumers}
      - {test: compile.TestHostProfiles}
      - {departure: a-serve-credential-gets-only-the-rows-that-it-uses}
  - id: "13.9-047"
    digest: "57e16db5761a"
    must: never
    words: "effects read decisions, not submissions"
    answers:
      - {consumer: effD, setting: filter}
      - {invariant: C251}
      - {row: EFFECTS-BIND}
  - id: "13.9-048"
    digest: "9c9425c84a93"
    must: MUST NOT
    words: "pool-routed work is not an effect"
    answers:
      - {client: "effect handler: skips pool-routed acceptances", of: endpoint}
      - {test: broker/services/commit.TestPools}
  - id: "13.9-049"
    digest: "aa9a93ac7bca"
    must: MUST
    words: "acknowledge a decision after its effect is recorded"
    answers:
      - {client: "effecting instance: acknowledges after recording its effect", of: endpoint}
      - {residual: EFFECT-ONCE}
      - {test: broker/services/commit.TestActions}
      - {test: broker/services/commit.TestInstanceKilled}
      - {test: broker/services/commit.TestServicesAway}
  - id: "13.9-050"
    digest: "3a0e5cf40c2b"
    must: only
    words: "one effect fact per request without an action"
    answers:
      - {row: COMMIT-FACTS}
      - {invariant: C243}
      - {resource: EPF, setting: discard_new_per_subject}
  - id: "13.9-051"
    digest: "f2c0ea412ce5"
    must: never
    words: "no acknowledgement ahead of the effect"
    answers:
      - {client: "effecting instance: acknowledges after recording its effect", of: endpoint}
      - {residual: EFFECT-ONCE}
      - {test: broker/services/commit.TestActions}
      - {test: broker/services/commit.TestInstanceKilled}
      - {test: broker/services/commit.TestServicesAway}
  - id: "13.9-052"
    digest: "4d1947c7c3ed"
    must: never
    words: "commit's families are listed, decisions not among them"
    answers:
      - {row: COMMIT-FACTS}
      - {invariant: C240}
      - {invariant: C241}
      - {invariant: C246}
  - id: "13.9-053"
    digest: "a18c2e2a6a22"
    must: only
    words: "bind is the canonicalizer's; the other families are commit's"
    answers:
      - {row: COMMIT-FACTS}
      - {row: CANON-DECIDE}
      - {invariant: C242}
      - {invariant: C243}
      - {invariant: C244}
      - {invariant: C245}
      - {resource: EPF, setting: max_msgs_per_subject}
  - id: "13.9-054"
    digest: "aa9004c4d6f5"
    must: only
    words: "commit reads its facts back from the leader"
    answers:
      - {row: COMMIT-FACTS-GET}
      - {invariant: C246}
      - {invariant: C287}
      - {residual: BODY-READ}
  - id: "13.9-055"
    digest: "fa0dbbe0bb82"
    must: only
    words: "a core subscription delivers to its holder"
    answers:
      - {row: EP-GOAL}
      - {row: EP-EVENTS}
  - id: "13.9-056"
    digest: "d9f3e94207a3"
    must: only
    words: "class: direct read on the own subscription"
    answers:
      - {row: EP-GOAL}
      - {row: EP-EVENTS}
  - id: "13.9-057"
    digest: "5ace5e314ee5"
    must: never
    words: "record kinds are enumerated, others denied"
    answers:
      - {row: COMMIT-RECORDS}
      - {row: COMMIT-MIGRATION}
      - {invariant: C266}
      - {invariant: C267}
      - {invariant: C268}
      - {invariant: C272}
      - {invariant: C240}
      - {invariant: C241}
  - id: "13.9-058"
    digest: "bfa4d1c63e8e"
    must: only
    words: "records by Direct Get fence nothing"
    answers:
      - {row: COMMIT-RECORDS-GET}
      - {invariant: C272}
      - {invariant: C287}
  - id: "13.9-059"
    digest: "8625a7d15168"
    must: only
    words: "an artifact is written once, by the publisher"
    answers:
      - {row: CONTRACT-PUBLISH}
      - {invariant: C250}
      - {resource: EPC, setting: max_msgs_per_subject}
      - {resource: EPC, setting: discard_new_per_subject}
  - id: "13.9-060"
    digest: "dfe07fe6c588"
    must: ONLY
    words: "an instance reaches its status records by ingress alone"
    answers:
      - {row: RECORD-INGRESS}
      - {row: RECORD-INGRESS-SVC}
      - {invariant: C229}
      - {invariant: C265}
      - {invariant: C266}
  - id: "13.9-061"
    digest: "556f4468a0d2"
    must: never
    words: "the epoch is read off the subject"
    answers:
      - {invariant: C221}
      - {invariant: C223}
      - {row: RECORD-INGRESS}
      - {client: "record writer: takes no epoch from payloads", of: service}
      - {test: broker/services/records.TestWriters}
      - {test: compile.TestControlProfiles}
  - id: "13.9-062"
    digest: "91115ad28ea4"
    must: never
    words: "each kind has its writer and its durable"
    answers:
      - {profile: record-writer}
      - {row: RECW-CONSUME}
      - {row: RECW-PUT}
      - {consumer: recwD, setting: name}
      - {consumer: recwD, setting: filter}
      - {invariant: C229}
      - {client: "services: one writer for each kind", of: service}
      - {test: broker/services/records.TestOneWriterForEachKind}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: internal/proto/cotal/plane.TestRecordWriterPrincipals}
  - id: "13.9-063"
    digest: "c697642cb695"
    must: ONLY
    words: "the record writer checks the mapping on the leader"
    answers:
      - {row: RECW-GET}
      - {invariant: C272}
      - {invariant: C287}
      - {client: "record writer: refuses unless the mapping is active", of: service}
      - {test: broker/services/records.TestWriters}
      - {test: compile.TestControlProfiles}
  - id: "13.9-064"
    digest: "ffb641aac158"
    must: MUST
    words: "provisioner's creates, and the kinds a reader may not see"
    answers:
      - {row: PROV-POOL}
      - {row: PROV-EFFECTS}
      - {row: PROV-DEC}
      - {row: PROV-GOAL}
      - {row: PROV-EVE}
      - {row: PROV-PROGRESS}
      - {row: PROV-REC}
      - {record: reader}
      - {kind: oblig}
      - {kind: govern}
      - {kind: policy}
      - {kind: uid}
      - {kind: frontier}
      - {kind: lifecycle-head}
      - {invariant: C272}
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
      - {script: reader_kinds}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-065"
    digest: "98b8ccdd2a75"
    must: only
    words: "class: provisioning's, mediated"
    answers:
      - {invariant: C272}
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
      - {row: PROV-POOL}
      - {row: PROV-EFFECTS}
      - {row: PROV-REC}
  - id: "13.9-066"
    digest: "dfdc30aa4113"
    must: never
    words: "instances request schedules, they neither arm nor fire"
    answers:
      - {row: TIMER-REQUEST}
      - {row: MANAGER-TIMER-REQUEST}
      - {invariant: C222}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C254}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
      - {departure: a-serve-credential-gets-only-the-rows-that-it-uses}
  - id: "13.9-067"
    digest: "988e33d0cd0a"
    must: ONLY
    words: "the writer derives the target from the request's subject"
    answers:
      - {row: TIMERW-ARM}
      - {row: TIMERW-RECORDS-GET}
      - {invariant: C253}
      - {invariant: C272}
      - {residual: TIMER-FORGE}
      - {client: "timer writer: refuses requests with scheduling headers", of: service}
      - {row: TIMERW-CONSUME}
      - {test: broker/services/timers.TestWriter}
      - {test: compile.TestControlProfiles}
  - id: "13.9-068"
    digest: "9023f8f19fae"
    must: never
    words: "an old generation is dropped, not armed"
    answers:
      - {row: TIMERW-RECORDS-GET}
      - {row: TIMERW-ARMED-GET}
      - {client: "timer writer: discards outdated generations", of: service}
      - {test: broker/services/timers.TestWriter}
  - id: "13.9-069"
    digest: "2efed299ec68"
    must: only
    words: "session rows are created once and move forward"
    answers:
      - {row: LEDGER-PUT}
      - {invariant: C273}
      - {residual: LEDGER-WRITE}
      - {residual: KV-BLIND}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestSessionGrantHasOneUse}
      - {test: broker/cotal.TestSessionEndedWhileOpening}
  - id: "13.9-070"
    digest: "1f323353c38e"
    must: never
    words: "the ledger's key families"
    answers:
      - {row: LEDGER-PUT}
      - {invariant: C273}
      - {test: rows.TestFamilies}
      - {test: broker/cotal.TestMintThatLosesTheGate}
      - {test: compile.TestControlProfiles}
  - id: "13.9-071"
    digest: "3ff199bf3b1a"
    must: NEVER
    words: "staging apart from the ledger, and one plane row"
    answers:
      - {row: LEDGER-PUT}
      - {row: PLANE-PUT}
      - {invariant: C273}
      - {invariant: C274}
  - id: "13.9-072"
    digest: "fc2b46505ce5"
    must: never
    words: "the leader-served get is the auth path's"
    answers:
      - {row: LEDGER-GET}
      - {row: LISTENER-GATE-GET}
      - {invariant: C273}
      - {resource: auth, setting: allow_direct}
  - id: "13.9-073"
    digest: "fa4db2f53a9c"
    must: never
    words: "no running auth credential creates a consumer there"
    answers:
      - {invariant: C273}
      - {row: SCAN-AUTH}
      - {test: subject.TestJ3}
      - {test: compile.TestControlProfiles}
      - {test: audit.TestShippedContracts}
      - {departure: credentials-are-listed-from-the-leader}
  - id: "13.9-074"
    digest: "04cafcdd2204"
    must: only
    words: "a body cannot be confined, so nothing is granted"
    answers:
      - {invariant: C273}
      - {test: subject.TestJ3}
      - {test: compile.TestControlProfiles}
      - {test: audit.TestShippedContracts}
  - id: "13.9-075"
    digest: "0920d45fe036"
    must: NEVER
    words: "one sealed scanner creates, and is not given away"
    answers:
      - {profile: auth-scanner}
      - {row: SCAN-AUTH}
      - {invariant: C273}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestScannersAreSealed}
      - {test: servicesd.TestLogins}
      - {decision: "docs/design/compiler.md#lifetimes"}
      - {residual: SEALED-SCAN}
  - id: "13.9-076"
    digest: "60a151e68f58"
    must: never
    words: "residual of process memory, no JWT on a network"
    answers:
      - {residual: SEALED-SCAN}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: matrix.TestScannersAreSealed}
      - {test: servicesd.TestLogins}
      - {decision: "docs/design/compiler.md#lifetimes"}
  - id: "13.9-077"
    digest: "277904b33dff"
    must: never
    words: "forced shape, verified, deleted, one at a time"
    answers:
      - {consumer: ledgerScanD, setting: pull}
      - {consumer: ledgerScanD, setting: ephemeral}
      - {consumer: ledgerScanD, setting: ack}
      - {consumer: ledgerScanD, setting: mem_storage}
      - {consumer: ledgerScanD, setting: inactive_threshold}
      - {test: claim.TestForcedConsumer}
      - {test: claim.TestTamperedConsumer}
      - {test: claim.TestScansTakeTurns}
      - {test: claim.TestScannerIsBonded}
      - {test: matrix.TestStatedConsumers}
  - id: "13.9-078"
    digest: "0b9d1867f1d1"
    must: never
    words: "a scan sees what is overwritten meanwhile"
    answers:
      - {resource: auth, setting: history}
      - {test: claim.TestOverwriteIsSeen}
      - {test: matrix.TestStatedStores}
  - id: "13.9-079"
    digest: "4b4dc8ed0570"
    must: NEVER
    words: "the ledger scanner stays with its process"
    answers:
      - {profile: auth-scanner}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestScannersAreSealed}
      - {test: servicesd.TestLogins}
      - {residual: SEALED-SCAN}
      - {row: SCAN-API-INFO}
      - {row: SCAN-AUTH-INFO}
      - {row: SCAN-AUTH}
      - {invariant: C273}
      - {invariant: C315}
  - id: "13.9-080"
    digest: "60767afe0773"
    must: ONLY
    words: "two sealed enumerators, beside provisioned readers"
    answers:
      - {invariant: C273}
      - {invariant: C272}
      - {row: SCAN-AUTH}
      - {row: SCAN-RECORDS}
      - {row: PROV-REC}
      - {record: reader}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestControlProfiles}
      - {departure: the-provisioner-reads-its-durables-metadata}
  - id: "13.9-081"
    digest: "bd8f06e12e20"
    must: NEVER
    words: "the records scanner stays with its process"
    answers:
      - {profile: records-scanner}
      - {invariant: C272}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestScannersAreSealed}
      - {test: servicesd.TestLogins}
      - {residual: SEALED-SCAN}
      - {row: SCAN-API-INFO}
      - {row: SCAN-RECORDS-INFO}
      - {row: SCAN-RECORDS}
  - id: "13.9-082"
    digest: "7983b385abb8"
    must: never
    words: "scans of a space do not interleave"
    answers:
      - {consumer: recordsScanD, setting: name}
      - {test: claim.TestScansTakeTurns}
      - {test: compile.TestControlProfiles}
      - {test: claim.TestTwoAtOnce}
  - id: "13.9-083"
    digest: "60453794f53e"
    must: only
    words: "pools are filled from accepted decisions"
    answers:
      - {row: CANON-ENQUEUE}
      - {invariant: C248}
      - {invariant: C249}
      - {residual: ENQUEUE-ANY}
      - {client: "canonicalizer: enqueues what it accepted", of: service}
      - {test: canonicalizer.TestStoppedBeforeEachWrite}
      - {test: compile.TestControlProfiles}
  - id: "13.9-084"
    digest: "485f69294bdf"
    must: never
    words: "the probe decides re-enqueueing, by the leader"
    answers:
      - {row: CANON-POOL-PROBE}
      - {row: CANON-FACTS-GET}
      - {invariant: C248}
      - {invariant: C287}
      - {resource: EPW, setting: allow_direct}
      - {client: "canonicalizer: settles expired items instead", of: service}
      - {test: canonicalizer.TestReconciliation}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedStores}
  - id: "13.9-085"
    digest: "20219ce08aca"
    must: MUST
    words: "a worker refuses expired work"
    answers:
      - {client: "worker: checks the expiry before effect", of: endpoint}
      - {test: broker/services/commit.TestPools}
      - {test: cotal.TestWorkerRefusesExpiredWork}
  - id: "13.9-086"
    digest: "c40a3a05cd32"
    must: never
    words: "the watch polls, over an inbox of its own"
    answers:
      - {row: ACTIVATION-WATCH}
      - {row: OWN-INBOX}
      - {hygiene: A002}
  - id: "13.9-087"
    digest: "c9c5ffb43e65"
    must: never
    words: "starting an instance is no broker grant"
    answers:
      - {profile: activator}
      - {row: ACTIVATION-WATCH}
      - {client: "supervisor: starts on its own authority", of: service}
      - {test: programs.TestVirtualEndpoint}
      - {test: compile.TestControlProfiles}
  - id: "13.9-088"
    digest: "0e97eeb09218"
    must: never
    words: "watching gives nothing else"
    answers:
      - {row: ACTIVATION-WATCH}
      - {invariant: C248}
  - id: "13.9-089"
    digest: "bc06a4472a82"
    must: ONLY
    words: "the owning endpoint alone takes from its pool"
    answers:
      - {row: POOL-BIND}
      - {invariant: C248}
      - {residual: POOL-DRAIN}
  - id: "13.9-090"
    digest: "3a7e247e6ed6"
    must: only
    words: "the pool durable is bound, not made, by its owner"
    answers:
      - {row: POOL-BIND}
      - {row: PROV-POOL}
      - {consumer: poolD, setting: filter}
      - {invariant: C248}
      - {test: spacetest.TestConforming}
      - {client: "owner: acknowledges after the terminal", of: endpoint}
      - {test: broker/services/commit.TestPools}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-091"
    digest: "78bf4ab352b0"
    must: only
    words: "one head serializes mapping changes"
    answers:
      - {kind: lifecycle-head}
      - {row: HEAD-PUT}
      - {row: MAPPING-GET}
      - {invariant: C260}
  - id: "13.9-092"
    digest: "477e3db287ed"
    must: NEVER
    words: "the head has its states and is not deleted"
    answers:
      - {kind: lifecycle-head}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {invariant: C332}
      - {residual: HEAD-REWRITE}
  - id: "13.9-093"
    digest: "98b0187911c1"
    must: only
    words: "the obligation: created once, moved by revision"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
      - {invariant: C262}
      - {residual: KV-BLIND}
      - {client: "admission mediator: writes with expected revisions", of: service}
      - {test: admission.TestMediator}
      - {test: compile.TestControlProfiles}
  - id: "13.9-094"
    digest: "e0d15b3e715c"
    must: never
    words: "its key comes from the subject, not a body"
    answers:
      - {kind: oblig}
      - {client: "admission mediator: derives keys from the subject", of: service}
      - {test: canonicalizer.TestDecisions}
      - {departure: the-admission-mediator-takes-no-requests}
  - id: "13.9-095"
    digest: "bffdf6e14043"
    must: only
    words: "no proof before the second look"
    answers:
      - {row: OBLIG-RECORDS-GET}
      - {client: "admission mediator: rereads before it proves", of: service}
      - {test: admission.TestMediator}
  - id: "13.9-096"
    digest: "acdc92b5e622"
    must: only
    words: "governance is read for the own endpoint"
    answers:
      - {profile: admission-mediator}
      - {row: OBLIG-RECORDS-GET}
      - {residual: BODY-READ}
      - {client: "admission mediator: reads its own endpoint's heads", of: service}
      - {test: admission.TestMediator}
      - {test: compile.TestControlProfiles}
  - id: "13.9-097"
    digest: "5a3deb74698a"
    must: only
    words: "the mediator publishes rejections"
    answers:
      - {row: OBLIG-REJECT}
      - {invariant: C240}
      - {residual: FORGE-ACCEPT}
      - {client: "admission mediator: publishes terminal rejections alone", of: service}
      - {test: admission.TestMediator}
      - {test: compile.TestControlProfiles}
      - {test: drain.TestDrain}
  - id: "13.9-098"
    digest: "cdaa2aede94e"
    must: only
    words: "a forged acceptance is a stated residual, of one endpoint"
    answers:
      - {residual: FORGE-ACCEPT}
      - {row: OBLIG-REJECT}
      - {invariant: C616}
  - id: "13.9-099"
    digest: "648484e8b716"
    must: NEVER
    words: "obligations are enumerated by one sealed scanner"
    answers:
      - {profile: records-scanner}
      - {row: SCAN-RECORDS}
      - {invariant: C272}
      - {invariant: C350}
      - {test: mint.TestRefused}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestScannersAreSealed}
      - {test: servicesd.TestLogins}
      - {residual: SEALED-SCAN}
  - id: "13.9-100"
    digest: "560e8c4590c8"
    must: never
    words: "its consumer's shape and filter are forced"
    answers:
      - {consumer: recordsScanD, setting: filter}
      - {consumer: recordsScanD, setting: pull}
      - {consumer: recordsScanD, setting: ephemeral}
      - {consumer: recordsScanD, setting: ack}
      - {consumer: recordsScanD, setting: mem_storage}
      - {invariant: C272}
      - {test: spacetest.TestConforming}
      - {test: claim.TestForcedConsumer}
      - {test: claim.TestScannerIsBonded}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedConsumers}
      - {test: claim.TestTamperedConsumer}
      - {test: claim.TestScanRefuses}
  - id: "13.9-101"
    digest: "84d5b91a2fa3"
    must: never
    words: "the mediator's answers reach its own inbox"
    answers:
      - {row: OWN-INBOX}
      - {hygiene: A002}
  - id: "13.9-102"
    digest: "45f69e8b40b6"
    must: NEVER
    words: "obligations are not deleted: by discipline, with a residual"
    answers:
      - {kind: oblig}
      - {residual: OBLIG-REWRITE}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {invariant: C332}
      - {invariant: C334}
      - {client: "readers: refuse a deletion marker", of: service}
      - {test: canonicalizer.TestDecisions}
      - {test: drain.TestWithThePlane}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedStores}
  - id: "13.9-103"
    digest: "18a3cb995276"
    must: ONLY
    words: "the cleaner holds the discovered pools of its operation"
    answers:
      - {profile: retirement-cleaner}
      - {row: CLEANER-POOL}
      - {invariant: C248}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedLifetimes}
      - {departure: a-retirement-does-not-wait-for-empty-pools}
  - id: "13.9-104"
    digest: "1e6f10fb2717"
    must: never
    words: "it is evicted before frontiers are recorded"
    answers:
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
      - {test: drain.TestRetirementUnderLoad}
  - id: "13.9-105"
    digest: "d0fa90785c45"
    must: only
    words: "it runs between drain and frontiers"
    answers:
      - {test: drain.TestDrain}
      - {test: drain.TestRetirementUnderLoad}
  - id: "13.9-106"
    digest: "96add837c1cf"
    must: only
    words: "it binds pools and observes terminals"
    answers:
      - {row: CLEANER-POOL}
      - {row: CLEANER-FACTS-GET}
      - {row: OWN-INBOX}
      - {invariant: C246}
      - {invariant: C248}
      - {hygiene: A002}
      - {residual: BODY-READ}
      - {test: spacetest.TestConforming}
      - {test: compile.TestControlProfiles}
      - {test: drain.TestDrain}
      - {test: store.TestSubstitutedDurable}
  - id: "13.9-107"
    digest: "d2f7e8409c5c"
    must: never
    words: "it acknowledges what is terminal, decided by another"
    answers:
      - {row: CLEANER-POOL}
      - {invariant: C244}
      - {invariant: C267}
      - {residual: ACK-SUPPRESS}
      - {client: "cleaner: acknowledges durably terminal items alone", of: service}
      - {test: drain.TestDrain}
      - {test: compile.TestControlProfiles}
      - {test: admission.TestMediator}
      - {departure: a-retirement-does-not-wait-for-empty-pools}
  - id: "13.9-108"
    digest: "3bbfee1d6108"
    must: ONLY
    words: "the executor's pools are discovered, its life one operation"
    answers:
      - {profile: retirement-executor}
      - {row: EXECUTOR-LEASE}
      - {row: EXECUTOR-TERMINAL}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
      - {test: compile.TestControlProfiles}
      - {test: drain.TestRetirementUnderLoad}
  - id: "13.9-109"
    digest: "eb2d6e400953"
    must: never
    words: "the executor is no other profile and never stands"
    answers:
      - {profile: retirement-executor}
      - {invariant: C244}
      - {invariant: C267}
  - id: "13.9-110"
    digest: "1e745096a098"
    must: never
    words: "it refuses what its intent does not cover"
    answers:
      - {client: "executor: derives coordinates from the acceptance", of: service}
      - {residual: SETTLE-FORGE}
      - {row: EXECUTOR-FACTS-GET}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
      - {test: compile.TestControlProfiles}
  - id: "13.9-111"
    digest: "b3fc8533f3b7"
    must: ONLY
    words: "it settles a lease, then publishes the derived terminal"
    answers:
      - {row: EXECUTOR-LEASE}
      - {row: EXECUTOR-TERMINAL}
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "executor: lets a settled lease dominate", of: service}
      - {test: admission.TestMediator}
      - {test: compile.TestControlProfiles}
  - id: "13.9-112"
    digest: "07a698d9322d"
    must: never
    words: "its forging residual is its inventory"
    answers:
      - {residual: SETTLE-FORGE}
      - {row: EXECUTOR-LEASE}
      - {row: EXECUTOR-TERMINAL}
  - id: "13.9-113"
    digest: "337e00f5b2f8"
    must: ONLY
    words: "the applier's key is of a closed class"
    answers:
      - {record: commit-key}
      - {variant: commit-key}
      - {row: APPLY-COMMIT}
      - {invariant: C260}
      - {invariant: C261}
      - {invariant: C262}
      - {invariant: C272}
      - {client: "drain: checks the key before minting", of: service}
      - {test: admission.TestMediator}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedLifetimes}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.9-114"
    digest: "beba840c41b1"
    must: never
    words: "a lost write is reported, not retried"
    answers:
      - {client: "drain: reclassifies after a lost write", of: service}
      - {test: drain.TestDrain}
  - id: "13.9-115"
    digest: "b41dfde4d241"
    must: never
    words: "within its one key it may overwrite"
    answers:
      - {residual: ONE-SUBJECT}
      - {residual: KV-BLIND}
      - {row: APPLY-COMMIT}
      - {profile: drain-applier}
  - id: "13.9-116"
    digest: "4d9d8c1e09dd"
    must: never
    words: "applier: live connections are killed, new ones not denied"
    answers:
      - {residual: KILL-LIVE}
      - {profile: drain-applier}
      - {client: "drain: connects without reconnecting", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.9-117"
    digest: "5c42724a0286"
    must: only
    words: "the repair item is derived by the mediator"
    answers:
      - {row: RECONCILE-ITEM}
      - {client: "admission mediator: derives the item from its acceptance", of: service}
      - {test: drain.TestDrain}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedLifetimes}
      - {test: drain.TestWithThePlane}
      - {test: canonicalizer.TestDecisions}
  - id: "13.9-118"
    digest: "784ccab71340"
    must: never
    words: "the reconciler derives nothing"
    answers:
      - {row: RECONCILE-ITEM}
      - {client: "reconciler: re-validates the item's shape", of: service}
      - {test: drain.TestDrain}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestTokensOfGrants}
  - id: "13.9-119"
    digest: "c01105211499"
    must: only
    words: "it may publish one item"
    answers:
      - {row: RECONCILE-ITEM}
      - {row: OWN-INBOX}
      - {profile: drain-reconciler}
      - {invariant: C248}
      - {invariant: C249}
      - {resource: EPW, setting: discard_new_per_subject}
  - id: "13.9-120"
    digest: "4d9d8c1e09dd"
    must: never
    words: "reconciler: live connections are killed, new ones not denied"
    answers:
      - {residual: KILL-LIVE}
      - {profile: drain-reconciler}
      - {client: "drain: connects without reconnecting", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.9-121"
    digest: "89e0879d91fe"
    must: only
    words: "the cancelled completion is derived by the mediator"
    answers:
      - {row: CANCEL-EFFECT}
      - {record: completion}
      - {variant: completion}
      - {client: "admission mediator: derives the completion from its acceptance", of: service}
      - {test: drain.TestDrain}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedLifetimes}
      - {test: drain.TestWithThePlane}
  - id: "13.9-122"
    digest: "b15839925793"
    must: only
    words: "validated builders make the cancelled terminal"
    answers:
      - {client: "canceller: builds cancelled terminals of its target", of: service}
      - {test: drain.TestDrain}
  - id: "13.9-123"
    digest: "d75bc4408f2c"
    must: ONLY
    words: "it creates one completion, and the first one wins"
    answers:
      - {row: CANCEL-EFFECT}
      - {row: OWN-INBOX}
      - {profile: drain-canceller}
      - {invariant: C243}
      - {resource: EPF, setting: discard_new_per_subject}
  - id: "13.9-124"
    digest: "4d9d8c1e09dd"
    must: never
    words: "canceller: live connections are killed, new ones not denied"
    answers:
      - {residual: KILL-LIVE}
      - {profile: drain-canceller}
      - {client: "drain: connects without reconnecting", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestWithThePlane}
  - id: "13.9-125"
    digest: "e6c0497cb7f4"
    must: never
    words: "retiring is a generic command, its target in the subject"
    answers:
      - {row: RETIRE-REQUEST}
      - {row: LISTENER-SERVE}
      - {variant: target}
      - {invariant: C220}
  - id: "13.9-126"
    digest: "65b9b25205e3"
    must: only
    words: "the listener checks the caller's own serve registration"
    answers:
      - {row: LISTENER-GATE-GET}
      - {invariant: C273}
      - {residual: ALIAS-GATE}
      - {client: "listener: compares principal and epoch per request", of: service}
      - {test: plane.TestRailAuthorizesEveryRequest}
      - {test: compile.TestControlProfiles}
  - id: "13.9-127"
    digest: "38784688316c"
    must: never
    words: "a foreign row is a refusal; a stale epoch too"
    answers:
      - {client: "listener: refuses foreign rows and old epochs", of: service}
      - {test: plane.TestRailAuthorizesEveryRequest}
      - {residual: ALIAS-GATE}
  - id: "13.9-128"
    digest: "d9b50a5c7918"
    must: ONLY
    words: "the listener hears its queue and answers"
    answers:
      - {row: LISTENER-SERVE}
      - {row: LISTENER-REPLY}
      - {row: LISTENER-API-INFO}
      - {row: LISTENER-GATE-GET}
      - {row: OWN-INBOX}
      - {invariant: C140}
      - {invariant: C220}
      - {invariant: C230}
      - {invariant: C231}
      - {invariant: C273}
  - id: "13.9-129"
    digest: "024e09baf896"
    must: only
    words: "the reference's rail is not conforming yet"
    answers:
      - {states: "status of the reference implementation"}
  - id: "13.9-130"
    digest: "b4bf1f888558"
    must: only
    words: "who can call that rail today"
    answers:
      - {states: "status of the reference implementation"}
  - id: "13.9-131"
    digest: "7f2a92e91d2a"
    must: ONLY
    words: "a requester asks for one target, as one caller"
    answers:
      - {profile: retirement-requester}
      - {row: RETIRE-REQUEST}
      - {row: REPLY}
      - {invariant: C207}
      - {invariant: C214}
      - {invariant: C215}
      - {invariant: C216}
      - {invariant: C220}
  - id: "13.9-132"
    digest: "f67cff699049"
    must: only
    words: "the nonce is its one wildcard"
    answers:
      - {row: RETIRE-REQUEST}
      - {invariant: C207}
      - {invariant: C214}
      - {invariant: C215}
      - {invariant: C216}
      - {test: compile.TestControlProfiles}
  - id: "13.9-133"
    digest: "cbac3518e65d"
    must: only
    words: "a leaked requester can ask and no more"
    answers:
      - {profile: retirement-requester}
      - {row: RETIRE-REQUEST}
      - {residual: RETIRE-ASK}
      - {client: "listener: checks each request's gate row", of: service}
      - {test: plane.TestRailAuthorizesEveryRequest}
      - {test: compile.TestControlProfiles}
  - id: "13.9-134"
    digest: "a7d1efa418f4"
    must: only
    words: "the mode comes of a redeemed artifact"
    answers:
      - {variant: target}
      - {test: broker/cotal.TestRedeemedHoldsExactlyTheGrants}
      - {test: broker/cotal.TestRedemptionRefuses}
      - {test: internal/proto/cotal/plane.TestNoStandingHandleGrant}
      - {script: plane_runs}
      - {planeless: "`mint` accepts an agent whose capabilities state a handle target, which is then a standing grant"}
  - id: "13.9-135"
    digest: "8427843e92cc"
    must: ONLY
    words: "the mode that names an incarnation"
    answers:
      - {variant: target}
      - {row: RETIRE-REQUEST}
      - {client: "listener: checks the mapping's currency", of: service}
      - {test: plane.TestRailAuthorizesEveryRequest}
      - {test: compile.TestGrantsOfParameters}
  - id: "13.9-136"
    digest: "9aefeb4f98c4"
    must: never
    words: "governance is read from the leader, written by registration"
    answers:
      - {row: REG-PUT}
      - {row: REG-GET}
      - {invariant: C261}
      - {invariant: C272}
      - {invariant: C287}
  - id: "13.9-137"
    digest: "510c60944ec8"
    must: only
    words: "a policy is kept by its writer and certified by readers"
    answers:
      - {kind: policy}
      - {row: REG-PUT}
      - {residual: GOVERN-REWRITE}
      - {client: "readers: compare a policy with its digest", of: service}
      - {test: admission.TestMediator}
      - {test: internal/proto/cotal/plane.TestRegister}
  - id: "13.9-138"
    digest: "f28f0bc79042"
    must: NEVER
    words: "the governance head is not deleted"
    answers:
      - {kind: govern}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {invariant: C261}
      - {invariant: C332}
      - {residual: GOVERN-REWRITE}
  - id: "13.9-139"
    digest: "4fd3f340c27f"
    must: only
    words: "a marker is corruption, absence is absence"
    answers:
      - {client: "readers: refuse a deletion marker", of: service}
      - {test: admission.TestMediator}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {residual: GOVERN-REWRITE}
  - id: "13.9-140"
    digest: "60c0e34579df"
    must: only
    words: "settled lease, terminal, then acknowledgement"
    answers:
      - {row: EXECUTOR-LEASE}
      - {row: EXECUTOR-TERMINAL}
      - {row: CLEANER-FACTS-GET}
      - {row: CLEANER-POOL}
      - {invariant: C244}
      - {invariant: C267}
      - {client: "executor: settles before the cleaner acknowledges", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestKilledBeforeEachWrite}
  - id: "13.9-141"
    digest: "796221bf0ea6"
    must: REQUIRED
    words: "effect facts always carry an outcome"
    answers:
      - {client: "commit path and readers: close-parse effect facts", of: service}
      - {test: broker/services/commit.TestSettle}
      - {test: admission.TestMediator}
  - id: "13.9-142"
    digest: "d967863876e5"
    must: never
    words: "a cancelled effect is not passed off as done"
    answers:
      - {client: "readers: take cancelled as not run", of: service}
      - {test: drain.TestDrain}
      - {test: broker/services/commit.TestRestarts}
  - id: "13.9-143"
    digest: "2f126ebd33e0"
    must: MUST
    words: "an effect fact matches its decision"
    answers:
      - {row: COMMIT-FACTS}
      - {client: "commit path: copies identity from the decision", of: service}
      - {test: broker/services/commit.TestSettle}
      - {test: admission.TestMediator}
      - {test: drain.TestDrain}
  - id: "13.9-144"
    digest: "d843f8c95c06"
    must: ONLY
    words: "a retirement cancels its own target's work"
    answers:
      - {row: CANCEL-EFFECT}
      - {invariant: C243}
      - {resource: EPF, setting: discard_new_per_subject}
      - {client: "canceller: refuses another target's acceptance", of: service}
      - {test: drain.TestDrain}
      - {test: drain.TestRetirementUnderLoad}
      - {test: compile.TestControlProfiles}
  - id: "13.9-145"
    digest: "f42695835e8d"
    must: never
    words: "the fact is parsed, its presence is not enough"
    answers:
      - {client: "drain: parses the completion fact", of: service}
      - {test: drain.TestDrain}
      - {test: admission.TestMediator}
  - id: "13.9-146"
    digest: "7bd639cde602"
    must: only
    words: "no deletes but a retired lifecycle's names"
    answers:
      - {row: DEPROV-DM-DURABLE}
      - {row: DEPROV-DLV-DURABLE}
      - {row: DEPROV-DEC}
      - {row: DEPROV-GOAL}
      - {row: DEPROV-EVE}
      - {row: DEPROV-REC}
      - {invariant: C864}
      - {invariant: C861}
      - {invariant: C330}
      - {invariant: C332}
      - {invariant: C334}
      - {invariant: C335}
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C272}
      - {invariant: C273}
      - {invariant: C255}
      - {test: compile.TestSoleHolders}
      - {test: compile.TestGrantsOfParameters}
      - {test: compile.TestHostProfiles}
      - {test: compile.TestControlProfiles}
      - {test: audit.TestShippedContracts}
  - id: "13.9-147"
    digest: "37dd5e87456f"
    must: only
    words: "meaning of the class mediated"
    answers:
      - {invariant: C246}
      - {invariant: C616}
      - {invariant: C249}
      - {invariant: C272}
      - {client: "mediated writers: enforce schema, fences and digests", of: service}
      - {test: broker/services/commit.TestSettle}
      - {test: compile.TestControlProfiles}
      - {test: rail.TestRail}
      - {test: internal/proto/cotal/plane.TestServicePrincipals}
  - id: "13.9-148"
    digest: "5e7c08a24d8b"
    must: only
    words: "meaning of the class direct"
    answers:
      - {residual: KV-BLIND}
      - {residual: INGRESS-JUNK}
      - {test: compile.TestAppendixB}
      - {client: "readers of direct rows: fail loud", of: caller}
      - {test: journal.TestReplay}
      - {test: broker/services/records.TestWriters}
  - id: "13.9-149"
    digest: "d15bd185e4f4"
    must: only
    words: "nobody holds generic authority; artifacts have one writer"
    answers:
      - {hygiene: A004}
      - {invariant: C250}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestSoleHolders}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
  - id: "13.9-150"
    digest: "4afa21aa8ba8"
    must: never
    words: "artifacts are read by subject, not by body or consumer"
    answers:
      - {row: CONTRACT-READ}
      - {invariant: C285}
      - {invariant: C250}
      - {invariant: C295}
      - {client: "readers: compare an artifact with its digest", of: caller}
      - {test: ep.TestClosureDigest}
      - {test: compile.TestControlProfiles}
      - {test: matrix.TestStatedStores}
  - id: "13.9-151"
    digest: "3eabfdf241cb"
    must: only
    words: "nobody manages the artifact store after setup"
    answers:
      - {invariant: C250}
      - {invariant: C330}
      - {invariant: C332}
      - {invariant: C334}
      - {row: PROV-EPC}
      - {resource: EPC, setting: deny_delete}
      - {resource: EPC, setting: deny_purge}
      - {test: compile.TestSoleHolders}
      - {test: matrix.TestStatedStores}
      - {test: compile.TestHostProfiles}
      - {test: audit.TestShippedContracts}
      - {departure: one-profile-may-update-protected-stores}
  - id: "13.9-152"
    digest: "4058a5b42ea9"
    must: never
    words: "svc status: the writer checks the epoch afresh"
    answers:
      - {row: RECORD-INGRESS}
      - {row: RECW-GET}
      - {row: RECW-PUT}
      - {invariant: C221}
      - {invariant: C265}
      - {client: "record writer: requires the mapping's current epoch", of: service}
      - {test: broker/services/records.TestWriters}
      - {test: compile.TestControlProfiles}
  - id: "13.9-153"
    digest: "8ea4046bcbb3"
    must: only
    words: "that check is the record's one stale-writer fence"
    answers:
      - {kind: svc}
      - {row: RECORD-INGRESS}
      - {row: RECW-GET}
      - {invariant: C221}
  - id: "13.9-154"
    digest: "688a06f5ce41"
    must: never
    words: "handle keys stand under their issuer"
    answers:
      - {kind: handle}
      - {row: HANDLE-PUT}
      - {invariant: C264}
  - id: "13.9-155"
    digest: "0f4afc39ffd0"
    must: only
    words: "a handle's spec is created once"
    answers:
      - {row: HANDLE-PUT}
      - {invariant: C264}
      - {residual: HANDLE-FORGE}
      - {client: "handle writer: creates with an expected revision", of: service}
      - {test: broker/cotal.TestSignerAndHandleRecords}
      - {test: compile.TestControlProfiles}
  - id: "13.9-156"
    digest: "ece663ff2be6"
    must: never
    words: "revocation does not go back"
    answers:
      - {row: HANDLE-PUT}
      - {invariant: C264}
      - {residual: HANDLE-FORGE}
      - {client: "handle writer: never un-revokes", of: service}
      - {test: broker/cotal.TestRevokedHandleReachesDescendants}
      - {test: broker/services/commit.TestHandlesInTheClient}
  - id: "13.9-157"
    digest: "b99dab6ea48d"
    must: only
    words: "mapping records change by compare-and-set"
    answers:
      - {row: HEAD-PUT}
      - {row: UID-PUT}
      - {row: MAPPING-GET}
      - {invariant: C260}
      - {residual: HEAD-REWRITE}
      - {client: "lifecycle minter: writes with expected revisions", of: service}
      - {test: broker/cotal.TestTwoActivationsOfOneAlias}
      - {test: ledger.TestRefusedWrites}
      - {test: compile.TestControlProfiles}
  - id: "13.9-158"
    digest: "7b36db52d7e9"
    must: only
    words: "the governance head changes by compare-and-set"
    answers:
      - {row: REG-PUT}
      - {row: REG-GET}
      - {invariant: C261}
      - {residual: GOVERN-REWRITE}
      - {client: "registration: writes with expected revisions", of: service}
      - {test: internal/proto/cotal/plane.TestStaleRegistrationLoses}
      - {test: compile.TestControlProfiles}
  - id: "13.9-159"
    digest: "3250224a4332"
    must: row
    words: "a caller publishes only the requests of its capabilities"
    answers:
      - {row: EP-ONE}
      - {row: EP-ALL}
      - {row: EP-INST}
      - {variant: target}
      - {residual: REQUEST-UNTRUSTED}
  - id: "13.9-160"
    digest: "372e4f31f51e"
    must: row
    words: "a reply names its instance and epoch"
    answers:
      - {row: SERVE-REPLY}
      - {invariant: C141}
      - {residual: REPLY-ADDRESS}
  - id: "13.9-161"
    digest: "3fbf279e72a1"
    must: row
    words: "a caller appends its own submissions"
    answers:
      - {row: EP-SUBMIT}
      - {variant: target}
      - {residual: INGRESS-JUNK}
  - id: "13.9-162"
    digest: "48ad7b223126"
    must: row
    words: "callers fetch artifacts through the mediator"
    answers:
      - {row: CONTRACT-READ}
      - {row: READER-REPLY}
      - {invariant: C250}
      - {test: reads.TestReads}
      - {test: compile.TestControlProfiles}
  - id: "13.9-163"
    digest: "f4305de9b56d"
    must: row
    words: "an instance publishes events in its own epoch"
    answers:
      - {row: EVENTS}
      - {invariant: C221}
  - id: "13.9-164"
    digest: "66b6dad2174d"
    must: row
    words: "an instance receives and checks its own fires"
    answers:
      - {row: TIMER-FIRE}
      - {row: TIMER-FIRE-BIND}
      - {invariant: C253}
      - {invariant: C254}
      - {client: "instance: checks the origin and the timer", of: endpoint}
      - {test: broker/services/commit.TestCheckpoints}
      - {test: broker/services/commit.TestFireMustMatchItsTimer}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
      - {departure: an-instance-pulls-its-fired-timers}
  - id: "13.9-165"
    digest: "546bd366c674"
    must: row
    words: "the caller sends into a session"
    answers:
      - {row: SESSION-IN}
      - {test: broker/cotal.TestSessionHalves}
      - {test: compile.TestControlProfiles}
  - id: "13.9-166"
    digest: "b69f07304bf7"
    must: row
    words: "the instance receives from a session"
    answers:
      - {row: SESSION-IN-READ}
      - {test: broker/cotal.TestSessionHalves}
      - {test: compile.TestControlProfiles}
  - id: "13.9-167"
    digest: "2d6196d923d2"
    must: row
    words: "the instance sends into a session"
    answers:
      - {row: SESSION-OUT}
      - {test: broker/cotal.TestSessionHalves}
      - {test: compile.TestControlProfiles}
  - id: "13.9-168"
    digest: "1233af0ce21f"
    must: row
    words: "the caller receives from a session"
    answers:
      - {row: SESSION-OUT-READ}
      - {test: broker/cotal.TestSessionHalves}
      - {test: compile.TestControlProfiles}
  - id: "13.9-169"
    digest: "fecb33c9727d"
    must: row
    words: "leases are records that a trusted writer stores"
    answers:
      - {departure: the-commit-service-writes-leases-and-settles-timers}
      - {kind: lease}
      - {row: COMMIT-RECORDS}
      - {invariant: C267}
      - {test: broker/services/commit.TestPools}
      - {test: compile.TestControlProfiles}
