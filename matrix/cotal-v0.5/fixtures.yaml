# Credentials and messages whose bytes are fixed (§13.9, §13.12). Sizes are measured on them, and every machine rebuilds the same bytes. A
# profile that is not named here gets one credential per account, with the longest values that its grammars admit.

epoch: "2026-01-01"                      # issue time of every credential

credentials:

# ---- agents ----
- name: agent-minimal                    # only the rows that every agent has
  profile: agent
  params: {space: main, owner: local, actor: alice, uid: aaaaaaaaaaaaaaaaaaaaaaaaaa}
  cite: "App. B Agent"
- name: agent-minimal-mediated
  like: agent-minimal
  params: {reads: mediated}
  cite: "App. B Agent; §13.9 Mediated reads"
- name: agent-one-channel                # the typical agent
  like: agent-minimal
  params: {allowSubscribe: [general], allowPublish: [general]}
  cite: "App. B Agent"
- name: agent-one-channel-mediated
  like: agent-one-channel
  params: {reads: mediated}
  cite: "App. B Agent; §13.9 Mediated reads"
- name: agent-one-channel-single
  like: agent-one-channel
  topology: single
  cite: "App. B Agent; §9 Account = space"
- name: agent-longest                    # the same with identities of maximum length
  profile: agent
  params:
    owner: u_aaaaaaaaaaaaaaaaaaaaaaaaaa   # §2: 28 bytes are the longest
    actor: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    uid: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    connId: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    role: rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr
  cite: "App. B Agent; §13.2 Token bounds"

# The largest agent (Choice 1). It has every baseline row, a read channel that fills a subject's 1,024 bytes, and a post channel that fills the
# gate. It holds three whole endpoints of twelve commands each, in both target modes, on every rail and as submissions with goals.
- name: agent-maximum
  like: agent-longest
  params:
    reads: mediated
    allowSubscribe:
    - "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccc"
    allowPublish:
    - "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc\
      cccccccccccccccccccccccccccccccccccccccccccccc"
    capabilities:
    - endpoint: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      whole: true
      registered:
        [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx,
         command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx,
         command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx,
         command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
    - endpoint: com.ccccccccccccccccccccccccccccc.dddddddddddddddddddddddddddddd
      whole: true
      registered:
        [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx,
         command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx,
         command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx,
         command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
    - endpoint: com.eeeeeeeeeeeeeeeeeeeeeeeeeeeee.ffffffffffffffffffffffffffffff
      whole: true
      registered:
        [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx,
         command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx,
         command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx,
         command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
  cite: "§13.9 Caller grants: the normative maximum-capability fixture"

- name: agent-maximum-single
  like: agent-maximum
  topology: single
  cite: "§13.9 Caller grants: the normative maximum-capability fixture"

# The same capabilities, listed command by command. This does not fit the gate, so minting must refuse it.
- name: agent-enumerated
  like: agent-longest
  expect: refused
  params:
    reads: mediated
    allowSubscribe: [general]
    allowPublish: [general]
    capabilities:
    - endpoint: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
    - endpoint: com.ccccccccccccccccccccccccccccc.dddddddddddddddddddddddddddddd
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
    - endpoint: com.eeeeeeeeeeeeeeeeeeeeeeeeeeeee.ffffffffffffffffffffffffffffff
      commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}],
         instance: cccccccccccccccccccccccccccccccc}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: cccccccccccccccccccccccccccccccc}
  cite: "§13.9 Caller grants, policy gate"

# ---- endpoints ----
- name: serve-maximum                    # twelve commands, each on every plane possible; its pool and actions add three
  profile: endpoint-serve
  params:
    owner: u_aaaaaaaaaaaaaaaaaaaaaaaaaa
    actor: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    endpoint: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
    instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
    epoch: "9007199254740991"
    connId: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
    timers: true
    pools: [pppppppppppppppppppppppppppppppp]
    commands:
    - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst]}
    - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst]}
    - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst]}
    - {name: lease, class: ephemeral, rails: [one, all, inst]}
    - {name: commit, class: ephemeral, rails: [one, all, inst]}
    - {name: resume, class: ephemeral, rails: [one, all, inst]}
    - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
    - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
    - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
    - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
    - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
    - {name: command-11-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
  cite: "§13.9: the maximum-command serve credential"
- name: serve-maximum-authority
  like: serve-maximum
  account: authority
  cite: "§13.9: the maximum-command serve credential"
- name: serve-maximum-single             # one credential for both accounts
  like: serve-maximum
  topology: single
  cite: "§13.9: the maximum-command serve credential"
- name: serve-one-command
  profile: endpoint-serve
  params:
    space: main
    endpoint: com.acme.deploy
    instance: aaaaaaaaaaaaaaaaaaaaaaaaaa
    epoch: "0"
    commands:
    - {name: start, class: ephemeral, rails: [one]}
  cite: "§13.9 Endpoint serve"

# ---- messages ----
payloads:
- name: rejection-fact                   # §13.4: every field at its bound; a byte of detail may take six in JSON
  headers: {Nats-Expected-Last-Subject-Sequence: "0"}
  json:
    v: 1
    id: {repeat: i, times: 64}
    decision: rejected
    fingerprint: sha256:ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff
    error:
      code: {repeat: c, times: 64}
      detail: {repeat: "\x01", times: 256}
    caller:
      id: oooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooo.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
      lifecycleUid: {repeat: u, times: 32}
    authzDecision: {revision: 9007199254740991, epoch: 9007199254740991}
    sourceSeq: 9007199254740991
    ts: 9007199254740991
  cite: "§13.4 RejectionFact; §13.12"
- name: quarantine-fact
  headers: {Nats-Expected-Last-Subject-Sequence: "0"}
  json:
    v: 1
    decision: quarantined
    sourceSeq: 9007199254740991
    submissionDigest: sha256:ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff
    error:
      code: {repeat: c, times: 64}
      detail: {repeat: "\x01", times: 256}
    caller:
      id: oooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooooo.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
      lifecycleUid: {repeat: u, times: 32}
    ts: 9007199254740991
  cite: "§13.4 QuarantineFact; §13.12"
- name: contract-artifact                # §13.7: a document is at most 256 KiB, and one message
  headers: {Nats-Expected-Last-Subject-Sequence: "0"}
  bytes: 262144
  json:
    description: {repeat: x, times: 262110}
    type: string
  cite: "§13.7 Schemas, Content addressing; §13.12"

# ---- sizes ----
tables:
- name: reads-direct                     # Choice 1: how many channels fit for an agent that reads JetStream directly
  like: agent-longest
  params: {reads: direct}
  lists: [allowSubscribe, allowPublish]
  text: channel-{n}
  counts: [0, 1, 2, 5, 10, 20, 50]
  spaces: [1, 8, 16, 24, 32]
  cite: "App. B Agent; §13.9 policy gate"
- name: reads-direct-read-only           # the same with channels that it may read but not post to
  like: agent-longest
  params: {reads: direct}
  lists: [allowSubscribe]
  text: channel-{n}
  counts: [0, 1, 2, 5, 10, 20, 50]
  spaces: [1, 8, 16, 24, 32]
  cite: "App. B Agent; §13.9 policy gate"
- name: reads-mediated                   # the same with mediated reads, to show the saving
  like: agent-longest
  params: {reads: mediated}
  lists: [allowSubscribe, allowPublish]
  text: channel-{n}
  counts: [0, 1, 2, 5, 10, 20, 50]
  spaces: [1, 8, 16, 24, 32]
  cite: "App. B Agent; §13.9 Mediated reads"
