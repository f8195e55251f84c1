section: "B"
title: "Profile ACLs"
sentences:
  - id: "B-001"
    digest: "3da71edde1fa"
    must: never
    words: "fan-out and handoff are one lifecycle's"
    answers:
      - {row: FANOUT-WRITE}
      - {row: READER-HANDOFF}
      - {row: DLV-BIND}
      - {consumer: dlvD, setting: filter}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C400}
  - id: "B-002"
    digest: "d08751bb83f2"
    must: ONLY
    words: "the connection id keys the inbox and nothing else"
    answers:
      - {row: OWN-INBOX}
      - {grammar: connId}
      - {residual: INBOX-SHARED}
      - {hygiene: A002}
  - id: "B-003"
    digest: "faafb34536ca"
    must: never
    words: "answers of endpoints have their own rail"
    answers:
      - {row: REPLY}
      - {row: SERVE-REPLY}
      - {invariant: C231}
      - {test: compile.TestAppendixB}
      - {test: compile.TestControlProfiles}
      - {test: compile.TestHostProfiles}
  - id: "B-004"
    digest: "83515bdff34c"
    must: only
    words: "wider targets by explicit capability"
    answers:
      - {row: DESCRIBE}
      - {row: DELIVERY-SELF}
      - {row: MANAGER-STOP-SELF}
      - {row: EP-ONE}
      - {row: EP-ALL}
      - {row: EP-INST}
      - {variant: target}
      - {invariant: C132}
      - {invariant: C219}
      - {test: compile.TestAppendixB}
      - {test: compile.TestGrantsOfParameters}
  - id: "B-005"
    digest: "1b9ccfb85d84"
    must: only
    words: "no raw read of the control surface for an agent"
    answers:
      - {invariant: C272}
      - {invariant: C246}
      - {invariant: C285}
      - {invariant: C250}
      - {invariant: C287}
      - {invariant: C228}
      - {invariant: C248}
      - {invariant: C253}
      - {invariant: C295}
      - {test: compile.TestAppendixB}
      - {test: audit.TestShippedContracts}
      - {test: compile.TestGrantsOfParameters}
  - id: "B-006"
    digest: "312a850f2ecb"
    must: only
    words: "live progress on the own subscription"
    answers:
      - {row: EP-GOAL}
      - {row: EP-EVENTS}
      - {residual: EVENT-READ}
  - id: "B-007"
    digest: "de8784276015"
    must: only
    words: "stream metadata of CHAT and the public buckets"
    answers:
      - {row: AGENT-CHAT-INFO}
      - {row: AGENT-PRESENCE-INFO}
      - {row: AGENT-CHANNELS-INFO}
      - {row: AGENT-DLVKV-INFO}
      - {invariant: C861}
      - {invariant: C121}
      - {invariant: C126}
      - {invariant: C228}
      - {invariant: C229}
      - {invariant: C246}
      - {invariant: C248}
      - {invariant: C250}
      - {invariant: C251}
      - {invariant: C252}
      - {invariant: C253}
      - {invariant: C255}
      - {invariant: C862}
      - {invariant: C863}
      - {test: compile.TestAppendixB}
  - id: "B-008"
    digest: "cda13f17e82a"
    must: never
    words: "none of DM or TASK"
    answers:
      - {invariant: C861}
      - {invariant: C862}
      - {test: compile.TestAppendixB}
  - id: "B-009"
    digest: "e8efa054e6f2"
    must: only
    words: "history creates, one filter each, pinned"
    answers:
      - {row: CHAT-HISTORY}
      - {invariant: C860}
      - {test: subject.TestJ2}
      - {script: demo}
      - {test: compile.TestAppendixB}
      - {test: cotal.TestHistoryConsumer}
      - {invariant: C388}
      - {invariant: C389}
  - id: "B-010"
    digest: "01bac6e50181"
    must: ONLY
    words: "the DM durable is bound"
    answers:
      - {row: DM-BIND}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C861}
      - {script: demo}
      - {test: compile.TestAppendixB}
  - id: "B-011"
    digest: "8776c58f26b6"
    must: ONLY
    words: "the handoff durable is bound"
    answers:
      - {row: DLV-BIND}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C864}
      - {invariant: C863}
      - {test: compile.TestAppendixB}
  - id: "B-012"
    digest: "d38f0e78ef6c"
    must: only
    words: "the delivery lease is looked at"
    answers:
      - {row: AGENT-DLVKV-INFO}
      - {row: AGENT-DLVKV-GET}
      - {invariant: C125}
  - id: "B-013"
    digest: "4027b81f5101"
    must: never
    words: "creates are denied where it binds"
    answers:
      - {row: AGENT-DENY-CREATE}
      - {test: compile.TestAppendixB}
      - {script: demo}
  - id: "B-014"
    digest: "2768efdb8201"
    must: only
    words: "its one create is the history's"
    answers:
      - {row: CHAT-HISTORY}
      - {row: AGENT-DENY-CREATE}
      - {invariant: C862}
      - {invariant: C863}
      - {invariant: C864}
      - {invariant: C861}
      - {invariant: C860}
      - {test: compile.TestAppendixB}
      - {invariant: C388}
  - id: "B-015"
    digest: "bebfd9721162"
    must: only
    words: "other creates on CHAT are absent, not denied"
    answers:
      - {row: CHAT-HISTORY}
      - {invariant: C860}
      - {test: compile.TestAppendixB}
      - {invariant: C388}
      - {invariant: C389}
  - id: "B-016"
    digest: "c2a90b2b9a19"
    must: only
    words: "an observer publishes read verbs alone"
    answers:
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
      - {test: compile.TestAppendixB}
      - {row: OBSERVE-CHAT-CREATE}
      - {row: OBSERVE-CHAT-NEXT}
      - {row: OBSERVE-PRESENCE-WATCH}
      - {row: OBSERVE-CHANNELS-GET}
      - {row: OBSERVE-CHANNELS-WATCH}
      - {row: OBSERVE-DENY-FANOUT}
      - {row: OBSERVE-DENY-FANOUT-ACK}
      - {invariant: C931}
      - {test: spacetest.TestForeignConsumers}
      - {departure: observer-and-admin-are-denied-the-fan-out-durable}
  - id: "B-017"
    digest: "ef7aa8ab783e"
    must: only
    words: "admin sees the messaging plane, listed"
    answers:
      - {row: OBSERVE-CHAT}
      - {row: ADMIN-DM-LIVE}
      - {row: ADMIN-ANYCAST-LIVE}
      - {invariant: C131}
      - {test: compile.TestAppendixB}
      - {script: audit}
  - id: "B-018"
    digest: "9df9278e00ad"
    must: only
    words: "each host profile has the verbs of its function"
    answers:
      - {test: compile.TestHostProfiles}
      - {test: compile.TestSoleHolders}
      - {invariant: C120}
      - {invariant: C121}
      - {invariant: C123}
      - {invariant: C124}
      - {invariant: C125}
      - {invariant: C126}
      - {invariant: C128}
      - {invariant: C860}
      - {invariant: C861}
      - {invariant: C862}
      - {invariant: C863}
      - {invariant: C864}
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
  - id: "B-019"
    digest: "298bfe49d54c"
    must: never
    words: "provisioner's control-surface consumers, all pulled"
    answers:
      - {row: PROV-POOL}
      - {row: PROV-EFFECTS}
      - {row: PROV-DEC}
      - {row: PROV-GOAL}
      - {row: PROV-EVE}
      - {row: PROV-PROGRESS}
      - {row: PROV-REC}
      - {consumer: poolD, setting: pull}
      - {consumer: effD, setting: pull}
      - {consumer: decD, setting: pull}
      - {consumer: goalD, setting: pull}
      - {consumer: eveD, setting: pull}
      - {consumer: recD, setting: pull}
      - {invariant: C272}
      - {invariant: C228}
      - {invariant: C246}
      - {invariant: C248}
  - id: "B-020"
    digest: "a5b89ac735a2"
    must: only
    words: "deprovisioner names one lifecycle"
    answers:
      - {profile: deprovisioner}
      - {row: DEPROV-DM-DURABLE}
      - {row: DEPROV-DLV-DURABLE}
      - {row: DEPROV-ACL-PUT}
      - {row: DEPROV-DEC}
      - {row: DEPROV-GOAL}
      - {row: DEPROV-EVE}
      - {row: DEPROV-REC}
      - {test: compile.TestHostProfiles}
      - {test: provision.TestRemovalIsExact}
      - {script: principal}
      - {test: compile.TestGrantsOfParameters}
  - id: "B-021"
    digest: "1a887346da59"
    must: ONLY
    words: "supervisor serves manager and commands delivery"
    answers:
      - {row: MANAGER-SERVE-ONE}
      - {row: MANAGER-REPLY}
      - {row: DELIVERY-ADMIN}
      - {invariant: C143}
      - {invariant: C405}
      - {invariant: C406}
      - {test: compile.TestSoleHolders}
      - {script: admin_commands}
      - {test: compile.TestHostProfiles}
      - {departure: nothing-serves-reloadcreds}
  - id: "B-022"
    digest: "369f692f6a2c"
    must: ONLY
    words: "the liveness twin reads and never kicks"
    answers:
      - {row: LEDGER-EVICT}
      - {row: DELIVERY-SERVE-ONE}
      - {row: OBSERVER-CONNZ}
      - {invariant: C407}
      - {client: "delivery: sweeps with its observer credential", of: service}
      - {test: evict.TestFindOnlyObserves}
      - {test: evictor.TestIncompleteScanIsUnknown}
      - {test: evictor.TestEvictPrincipal}
      - {test: evictor.TestClientRefusesAnswers}
      - {departure: the-evictor-is-its-own-service}
  - id: "B-023"
    digest: "118369b4e5c4"
    must: never
    words: "an incomplete sweep authorizes nothing"
    answers:
      - {test: evictor.TestIncompleteScanIsUnknown}
      - {test: evictor.TestClientRefusesAnswers}
  - id: "B-024"
    digest: "5887f12ecb31"
    must: ONLY
    words: "the two system credentials renew by rotation"
    answers:
      - {profile: membership-observer}
      - {profile: connection-evictor}
      - {test: keydir.TestSystemSeedIsNotKept}
      - {script: mint}
      - {test: matrix.TestStatedLifetimes}
      - {departure: system-credentials-renew-without-a-restart}
  - id: "B-025"
    digest: "07ca6ee21432"
    must: only
    words: "per-user spaces mint no static user credential"
    answers:
      - {test: plane.TestExchange}
      - {script: plane_serve}
      - {departure: credential-files-remain}
      - {test: plane.TestEachViewGetsItsProfile}
  - id: "B-026"
    digest: "eba62b443d39"
    must: never
    words: "what the guarantee covers"
    answers:
      - {states: "scope of the guarantee before it"}
  - id: "B-027"
    digest: "fadb14f3b787"
    must: only
    words: "live joining needs no host"
    answers:
      - {row: CHAT-LIVE}
      - {invariant: C120}
      - {script: demo}
      - {test: compile.TestAppendixB}
      - {test: cotal.TestChatWithoutServices}
      - {test: compile.TestSoleHolders}
  - id: "B-028"
    digest: "5e2c69afedc6"
    must: never
    words: "host grants come from the matrix"
    answers:
      - {test: compile.TestHostProfiles}
      - {test: grantee.TestShippedRowsAreReached}
      - {script: matrix}
      - {test: compile.TestControlProfiles}
      - {hygiene: A004}
      - {hygiene: A011}
      - {departure: the-provisioner-reads-its-durables-metadata}
      - {departure: the-inspector-lists-consumers}
