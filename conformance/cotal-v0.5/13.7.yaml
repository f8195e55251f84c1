section: "13.7"
title: "Contracts and discovery"
sentences:
  - id: "13.7-001"
    digest: "f0b3f047f996"
    must: never
    words: "attributes ride records"
    answers:
      - {row: READER-REC-BIND}
      - {record: capability}
      - {client: "endpoint: no attribute in an ephemeral reply", of: endpoint, stranger: "the endpoints built here declare no attributes"}
  - id: "13.7-002"
    digest: "7f999fc9d661"
    must: MUST
    words: "journal commands declare their ceiling"
    answers:
      - {client: "contract author: declares it", of: endpoint}
      - {client: "registration: refuses a missing one", of: service}
      - {test: ep.TestDeclarations}
      - {test: canonicalizer.TestDecisions}
  - id: "13.7-003"
    digest: "d302e171b09e"
    must: never
    words: "ceilings are not compiled in"
    answers:
      - {client: "canonicalizer: takes the declared ceiling", of: service}
      - {test: canonicalizer.TestDecisions}
  - id: "13.7-004"
    digest: "496160e022c7"
    must: only
    words: "what read asserts"
    answers:
      - {states: "a definition"}
  - id: "13.7-005"
    digest: "815fd257cba6"
    must: only
    words: "effects elsewhere count"
    answers:
      - {states: "a definition"}
  - id: "13.7-006"
    digest: "afabc825d8ce"
    must: MUST
    words: "write is unsafe to repeat"
    answers:
      - {client: "caller: assumes it unsafe", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.7-007"
    digest: "88fb47aec765"
    must: MUST NOT
    words: "no automatic repeat of a write"
    answers:
      - {client: "caller: proof of non-execution first", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.7-008"
    digest: "424d4173267f"
    must: only
    words: "convergence exempts"
    answers:
      - {states: "delimits the rule before"}
  - id: "13.7-009"
    digest: "b3bd520c4e83"
    must: only
    words: "convergence ends with retention"
    answers:
      - {states: "explains the rule before"}
  - id: "13.7-010"
    digest: "b8fbbeb864a2"
    must: MUST
    words: "without proof a re-issue is a repeat"
    answers:
      - {client: "caller: repeats nothing without proof", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.7-011"
    digest: "f05bbce5809b"
    must: MUST
    words: "effect needs version 2 on every command"
    answers:
      - {client: "instance: registers and describes version 2", of: endpoint}
      - {test: cotal.TestCalls}
      - {test: cotal.TestEffectUnderEachProtocol}
  - id: "13.7-012"
    digest: "7af1fcf2aacd"
    must: MUST
    words: "version 1 commands count as writes"
    answers:
      - {client: "caller: treats them as writes", of: caller}
      - {test: cotal.TestCalls}
      - {test: cotal.TestEffectUnderEachProtocol}
  - id: "13.7-013"
    digest: "4c29304af640"
    must: MUST
    words: "unknown versions are not resolved"
    answers:
      - {client: "caller: refuses unknown protocol versions", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.7-014"
    digest: "e01de6d73347"
    must: only
    words: "where the marker is enforced today"
    answers:
      - {states: "describes today's enforcement"}
  - id: "13.7-015"
    digest: "dd75883b9fb2"
    must: only
    words: "no cutover rule here"
    answers:
      - {states: "delimits the section"}
  - id: "13.7-016"
    digest: "e15f6e555c99"
    must: MUST
    words: "unknown version: fail, do not invoke"
    answers:
      - {client: "caller: fails the resolve", of: caller}
      - {test: cotal.TestCalls}
  - id: "13.7-017"
    digest: "ab5d60ec9479"
    must: only
    words: "core knows endpoints"
    answers:
      - {states: "describes the core"}
  - id: "13.7-018"
    digest: "53658a968665"
    must: only
    words: "schemas are closed bundles"
    answers:
      - {client: "registration: validates under this profile", of: service}
      - {test: ep.TestSchemaProfile}
      - {test: ep.TestValidate}
      - {test: ep.TestClosureDigest}
      - {departure: schema-budgets-count-work}
  - id: "13.7-019"
    digest: "48ec1bda3f6f"
    must: MUST NOT
    words: "no ambient resolution"
    answers:
      - {client: "validator: resolves by digest alone", of: endpoint}
      - {test: ep.TestSchemaProfile}
  - id: "13.7-020"
    digest: "06b827c449ef"
    must: never
    words: "artifact and closure digests"
    answers:
      - {states: "introduces two terms"}
  - id: "13.7-021"
    digest: "af9c043a2cd0"
    must: never
    words: "fetched artifact by artifact"
    answers:
      - {resource: EPC, setting: subjects}
      - {row: CONTRACT-READ}
  - id: "13.7-022"
    digest: "30e01cbfa8f3"
    must: MUST
    words: "fetched bytes are verified"
    answers:
      - {residual: ARTIFACT-SQUAT}
      - {client: "reader: compares bytes with the digest", of: caller}
      - {test: ep.TestClosureDigest}
  - id: "13.7-023"
    digest: "1f1815533a61"
    must: only
    words: "publication is mediated and create-only"
    answers:
      - {invariant: C250}
      - {row: CONTRACT-PUBLISH}
      - {resource: EPC, setting: discard_new_per_subject}
      - {resource: EPC, setting: deny_purge}
      - {resource: EPC, setting: deny_delete}
      - {residual: ARTIFACT-SQUAT}
  - id: "13.7-024"
    digest: "1ac8b0b0e828"
    must: only
    words: "reconcile index of actions in flight"
    answers:
      - {kind: goalidx}
      - {row: GOAL-INDEX}
      - {row: PROV-RECORDS}
      - {invariant: C269}
      - {test: broker/services/canonicalizer.TestGoalIndex}
      - {test: broker/services/canonicalizer.TestStoppedBeforeEachWrite}
      - {test: broker/services/commit.TestIndexAndManifest}
      - {test: broker/services/commit.TestServicesKilled}
  - id: "13.7-025"
    digest: "092c8ed89136"
    must: never
    words: "no caller addresses it"
    answers:
      - {kind: goalidx}
      - {row: PROV-REC}
  - id: "13.7-026"
    digest: "35b34973da42"
    must: only
    words: "one launch per accepted action"
    answers:
      - {kind: goaleff}
      - {row: COMMIT-RECORDS}
      - {invariant: C268}
      - {client: "effects executor: create, then revision CAS", of: endpoint}
      - {test: broker/services/commit.TestRestarts}
      - {departure: every-effect-has-a-goaleff-record}
  - id: "13.7-027"
    digest: "aaa9018d834c"
    must: only
    words: "why the source sequence keys it"
    answers:
      - {states: "the reason for a key token"}
  - id: "13.7-028"
    digest: "5edeb7209ca9"
    must: never
    words: "a generation token per acceptance"
    answers:
      - {kind: goaleff}
      - {grammar: gen}
  - id: "13.7-029"
    digest: "3c45e05a790d"
    must: ONLY
    words: "goaleff: the commit path writes"
    answers:
      - {invariant: C268}
      - {row: COMMIT-RECORDS}
      - {profile: record-writer}
  - id: "13.7-030"
    digest: "977fafde4417"
    must: ONLY
    words: "epname: the commit path writes"
    answers:
      - {invariant: C268}
      - {row: COMMIT-RECORDS}
  - id: "13.7-031"
    digest: "15031040ba02"
    must: only
    words: "epname: unsplit, create then CAS"
    answers:
      - {kind: epname}
      - {client: "commit path: create, then revision CAS", of: service}
      - {test: broker/services/commit.TestActions}
  - id: "13.7-032"
    digest: "207146639715"
    must: never
    words: "epmig: generations are not reused"
    answers:
      - {kind: epmig}
      - {test: broker/services/commit.TestIndexAndManifest}
      - {test: broker/services/commit.TestMigrationKilled}
  - id: "13.7-033"
    digest: "977fafde4417"
    must: ONLY
    words: "epmig: the commit path writes"
    answers:
      - {invariant: C268}
      - {row: COMMIT-MIGRATION}
  - id: "13.7-034"
    digest: "b3d9fbf00fea"
    must: never
    words: "epmig: one manifest per endpoint"
    answers:
      - {kind: epmig}
      - {row: COMMIT-MIGRATION}
      - {test: broker/services/commit.TestIndexAndManifest}
  - id: "13.7-035"
    digest: "b00be011d41c"
    must: ONLY
    words: "the head alone counts mapping revisions"
    answers:
      - {kind: lifecycle-head}
      - {invariant: C260}
  - id: "13.7-036"
    digest: "ff8c01fdb9bb"
    must: never
    words: "the head: atomic, CAS, never deleted"
    answers:
      - {kind: lifecycle-head}
      - {row: MAPPING-GET}
      - {resource: records, setting: deny_delete}
      - {resource: records, setting: deny_purge}
      - {residual: HEAD-REWRITE}
      - {row: HEAD-PUT}
      - {invariant: C332}
      - {invariant: C334}
      - {client: "readers: a marker is corruption", of: service}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: admission.TestMediator}
      - {test: matrix.TestStoresAreAsSpecified}
  - id: "13.7-037"
    digest: "2ec19c03bc2e"
    must: only
    words: "uid: create-only reservation"
    answers:
      - {kind: uid}
      - {row: UID-PUT}
      - {residual: HEAD-REWRITE}
      - {client: "minting authority: creates, never updates", of: service}
      - {test: rows.TestClosedSchemas}
      - {test: ledger.TestRefusedWrites}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
  - id: "13.7-038"
    digest: "7af58f04acc2"
    must: only
    words: "policy: create-only versions"
    answers:
      - {kind: policy}
      - {row: REG-PUT}
      - {client: "registration: creates, never updates", of: service}
      - {test: internal/proto/cotal/plane.TestRegister}
      - {test: admission.TestMediator}
  - id: "13.7-039"
    digest: "3fd65dba3569"
    must: only
    words: "policy: trusted writer, checked at read"
    answers:
      - {residual: GOVERN-REWRITE}
      - {grammar: digest}
      - {client: "readers: refuse a digest mismatch", of: service}
      - {test: admission.TestMediator}
  - id: "13.7-040"
    digest: "524cd5705dca"
    must: ONLY
    words: "policy: registration writes"
    answers:
      - {invariant: C261}
      - {row: REG-PUT}
  - id: "13.7-041"
    digest: "ade204780316"
    must: only
    words: "oblig: identity is the key, target first"
    answers:
      - {kind: oblig}
      - {row: OBLIG-PUT}
      - {invariant: C262}
      - {residual: OBLIG-REWRITE}
      - {client: "mediator: create-only, monotonic states", of: service}
      - {test: admission.TestMediator}
      - {test: canonicalizer.TestDecisions}
  - id: "13.7-042"
    digest: "7f46187955f8"
    must: never
    words: "oblig: sentinel ep without a target"
    answers:
      - {kind: oblig}
      - {grammar: uid}
      - {row: OBLIG-PUT}
  - id: "13.7-043"
    digest: "e0b2bceae993"
    must: only
    words: "frontier: one create-only key per lifecycle"
    answers:
      - {kind: frontier}
      - {row: FRONTIER-PUT}
      - {client: "lifecycle minter: records once", of: service}
      - {test: rows.TestClosedSchemas}
      - {test: broker/cotal.TestDamagedRowsAreNeverAbsence}
      - {test: broker/cotal.TestOrderOfWrites}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
  - id: "13.7-044"
    digest: "cab53cdd1204"
    must: never
    words: "a frontier is no successor's start"
    answers:
      - {consumer: dmD, setting: start}
      - {test: provision.TestFrontierSurvives}
      - {test: broker/cotal.TestSuccessorInheritsNothing}
      - {test: matrix.TestDurablesAreAsSpecified}
  - id: "13.7-045"
    digest: "9928622c4656"
    must: ONLY
    words: "frontier: the retirement barrier writes"
    answers:
      - {invariant: C260}
      - {row: FRONTIER-PUT}
  - id: "13.7-046"
    digest: "8fdc082d5d52"
    must: only
    words: "govern: promoted after the drain"
    answers:
      - {kind: govern}
      - {row: REG-PUT}
      - {client: "registration: drains, then promotes", of: service}
      - {test: drain.TestWithThePlane}
      - {test: drain.TestDrain}
      - {test: internal/proto/cotal/plane.TestRegistrationKilledWithAStagedPolicy}
  - id: "13.7-047"
    digest: "524cd5705dca"
    must: ONLY
    words: "govern: registration writes"
    answers:
      - {invariant: C261}
      - {row: REG-PUT}
  - id: "13.7-048"
    digest: "0b4d9110fcc9"
    must: NEVER
    words: "govern: never deleted"
    answers:
      - {kind: govern}
      - {resource: records, setting: deny_delete}
      - {residual: GOVERN-REWRITE}
  - id: "13.7-049"
    digest: "3fa15c1f5098"
    must: only
    words: "run: state beside the journal"
    answers:
      - {kind: run}
  - id: "13.7-050"
    digest: "1f3948de198b"
    must: never
    words: "run: pins in spec, state in status"
    answers:
      - {kind: run}
      - {row: RUN-RECORDS}
      - {residual: RUN-FORGE}
      - {client: "run driver: spec written once", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
      - {test: cotal/journal.TestStoredSpec}
      - {test: cotal/journal.TestStoredShapes}
  - id: "13.7-051"
    digest: "7adbec5ff925"
    must: never
    words: "run ids are the driver's, used once"
    answers:
      - {grammar: runId}
      - {client: "run driver: mints, never reuses", of: endpoint}
      - {test: cotal/journal.TestRunRecord}
      - {departure: run-and-takeover-ids-have-no-underscore}
  - id: "13.7-052"
    digest: "a767c058ef77"
    must: never
    words: "where a later revision puts lineage"
    answers:
      - {states: "about a later revision"}
  - id: "13.7-053"
    digest: "97ab6d20cd0c"
    must: ONLY
    words: "run: the driver's commit path writes"
    answers:
      - {invariant: C271}
      - {row: RUN-RECORDS}
      - {kind: run}
  - id: "13.7-054"
    digest: "d8c699e4e1ea"
    must: only
    words: "answer: one create-only key each"
    answers:
      - {kind: answer}
      - {row: RUN-ANSWERS}
      - {residual: RUN-FORGE}
      - {client: "run driver: creates, never updates", of: endpoint}
      - {test: cotal/journal.TestAnswers}
      - {test: cotal/journal.TestStoredShapes}
  - id: "13.7-055"
    digest: "36f5edb04588"
    must: ONLY
    words: "answer: the driver's commit path writes"
    answers:
      - {invariant: C271}
      - {row: RUN-ANSWERS}
      - {kind: answer}
  - id: "13.7-056"
    digest: "c257e9a4b118"
    must: never
    words: "notice: a record, no channel message"
    answers:
      - {kind: notice}
      - {row: RUN-RECORDS}
  - id: "13.7-057"
    digest: "2cc4a72ca313"
    must: only
    words: "notice: spec create-only, status consumes"
    answers:
      - {kind: notice}
      - {row: RUN-RECORDS}
      - {client: "run driver: creates each half once", of: endpoint}
      - {test: cotal/journal.TestNotices}
      - {test: cotal/journal.TestStoredShapes}
  - id: "13.7-058"
    digest: "e191ec369f89"
    must: never
    words: "the addressee is a digest"
    answers:
      - {kind: notice}
      - {grammar: digestId}
  - id: "13.7-059"
    digest: "2f1c62dfd771"
    must: ONLY
    words: "notice: the driver's commit path writes"
    answers:
      - {invariant: C271}
      - {row: RUN-RECORDS}
      - {kind: notice}
  - id: "13.7-060"
    digest: "829455b535c3"
    must: only
    words: "migration: report and application"
    answers:
      - {kind: migration}
      - {row: RUN-RECORDS}
      - {client: "run driver: report create-only", of: endpoint}
      - {test: cotal/journal.TestMigrations}
      - {test: cotal/journal.TestStoredShapes}
  - id: "13.7-061"
    digest: "7aad845c8c22"
    must: only
    words: "why a migration is its own kind"
    answers:
      - {states: "the reason for a kind"}
  - id: "13.7-062"
    digest: "38acceafdb6a"
    must: never
    words: "migration ids are digests"
    answers:
      - {kind: migration}
      - {grammar: digestId}
      - {client: "run driver: derives the id from content", of: endpoint}
      - {test: cotal/journal.TestMigrations}
  - id: "13.7-063"
    digest: "b86e74a229c7"
    must: only
    words: "an application is create-only"
    answers:
      - {row: RUN-RECORDS}
      - {client: "run driver: creates, loses to another", of: endpoint}
      - {test: cotal/journal.TestMigrations}
  - id: "13.7-064"
    digest: "42acbcf2cc67"
    must: ONLY
    words: "migration: the driver's commit path writes"
    answers:
      - {invariant: C271}
      - {row: RUN-RECORDS}
      - {kind: migration}
  - id: "13.7-065"
    digest: "5300ea136437"
    must: only
    words: "the revision moves with registration alone"
    answers:
      - {kind: svc}
      - {row: REG-PUT}
      - {decision: "conformance/departures.md#the-record-writer-may-write-a-spec-139"}
  - id: "13.7-066"
    digest: "4603ee52152a"
    must: MUST
    words: "every endpoint serves describe"
    answers:
      - {row: SERVE-ONE-DESCRIBE}
      - {row: SERVE-ALL-DESCRIBE}
      - {row: SERVE-INST-DESCRIBE}
      - {row: MANAGER-SERVE-ONE}
      - {row: DELIVERY-SERVE-ONE}
      - {row: LISTENER-SERVE}
      - {row: DESCRIBE}
      - {client: "endpoint: answers it", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.7-067"
    digest: "cfcff8e2c928"
    must: only
    words: "scoped answers from a trusted view"
    answers:
      - {client: "endpoint: asks the authorization ledger afresh", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.7-068"
    digest: "66eecda357c8"
    must: never
    words: "visibility is not reachability"
    answers:
      - {client: "endpoint: decides visibility by authority", of: endpoint}
      - {test: cotal.TestCalls}
  - id: "13.7-069"
    digest: "ac4622a234eb"
    must: MUST
    words: "digests pinned and demanded"
    answers:
      - {client: "caller: pins both", of: caller}
      - {client: "endpoint: rejects their absence", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
      - {test: ep.TestDescribeTakesNoDigestsAndNoBind}
      - {test: cotal.TestCalls}
  - id: "13.7-070"
    digest: "22ad6a411475"
    must: MUST
    words: "pinned digests are honored or refused"
    answers:
      - {client: "endpoint: honors or rejects contract-mismatch", of: endpoint}
      - {test: ep.TestRequestCheck}
      - {test: rail.TestRail}
  - id: "13.7-071"
    digest: "07118874a3fc"
    must: MUST
    words: "changes are additive, with defaults"
    answers:
      - {client: "contract author: additive changes, defaults given", of: endpoint, stranger: "the author of a contract decides how it evolves"}
  - id: "13.7-072"
    digest: "5f3e2f89a45c"
    must: row
    words: "the key of an instance"
    answers:
      - {kind: svc}
  - id: "13.7-073"
    digest: "cc209d13ff34"
    must: row
    words: "the key of a trust anchor"
    answers:
      - {kind: signer}
  - id: "13.7-074"
    digest: "d02761932e6c"
    must: row
    words: "the key of a sturdy handle"
    answers:
      - {kind: handle}
  - id: "13.7-075"
    digest: "533f651650f7"
    must: row
    words: "the key of the browse index"
    answers:
      - {kind: contracts}
  - id: "13.7-076"
    digest: "e1ac1bfe166d"
    must: row
    words: "the key of a goal"
    answers:
      - {kind: goal}
  - id: "13.7-077"
    digest: "166a0bb72ae3"
    must: row
    words: "the key of a checkpoint"
    answers:
      - {kind: cp}
  - id: "13.7-078"
    digest: "25cde38c131d"
    must: row
    words: "the key of a lease"
    answers:
      - {kind: lease}
  - id: "13.7-079"
    digest: "2eac0f680364"
    must: row
    words: "the key of a lifecycle's audit record"
    answers:
      - {kind: lifecycle}
