# Credentials and messages whose bytes are fixed (§13.9, §13.12). Sizes are measured on them, and every machine rebuilds the same bytes. A
# profile that is not named here gets one credential per account, with the longest values that its grammars admit.
# {longest: START} repeats the last character as often as the grammar and the size of a subject allow; {fill: START} until the gate is full.

epoch: "2026-01-01"                      # issue time of every credential
except: [storage-keeper, storage-notifier]   # not of the specification; a released set of fixtures must still verify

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
    owner: {longest: u_a}
    actor: {longest: A}
    uid: {longest: a}
    connId: {longest: A}
    role: {longest: r}
  cite: "App. B Agent; §13.2 Token bounds"

# The largest agent (Choice 1). It holds three whole endpoints of twelve commands each, in both target modes, on every rail and as
# submissions with goals. With names this long it fits the gate only without the raw reads of Appendix B: cotalctl explain fixtures.
- name: agent-maximum
  like: agent-longest
  params:
    reads: mediated
    allowSubscribe: [{longest: c}]
    allowPublish: [{fill: c, spare: "78"}] # minting adds the tag of the contract
    capabilities:
    - endpoint: {longest: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.b}
      whole: true
      registered:
        [{longest: command-00-x}, {longest: command-01-x}, {longest: command-02-x},
         {longest: command-03-x}, {longest: command-04-x}, {longest: command-05-x},
         {longest: command-06-x}, {longest: command-07-x}, {longest: command-08-x},
         {longest: command-09-x}, {longest: command-10-x}, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
      - {name: {longest: command-06-x}, class: journal, action: true}
      - {name: {longest: command-07-x}, class: journal, action: true}
      - {name: {longest: command-08-x}, class: journal, action: true}
      - {name: {longest: command-09-x}, class: journal, action: true}
      - {name: {longest: command-10-x}, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: {longest: a}}
    - endpoint: {longest: com.ccccccccccccccccccccccccccccc.d}
      whole: true
      registered:
        [{longest: command-00-x}, {longest: command-01-x}, {longest: command-02-x},
         {longest: command-03-x}, {longest: command-04-x}, {longest: command-05-x},
         {longest: command-06-x}, {longest: command-07-x}, {longest: command-08-x},
         {longest: command-09-x}, {longest: command-10-x}, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
      - {name: {longest: command-06-x}, class: journal, action: true}
      - {name: {longest: command-07-x}, class: journal, action: true}
      - {name: {longest: command-08-x}, class: journal, action: true}
      - {name: {longest: command-09-x}, class: journal, action: true}
      - {name: {longest: command-10-x}, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: {longest: b}}
    - endpoint: {longest: com.eeeeeeeeeeeeeeeeeeeeeeeeeeeee.f}
      whole: true
      registered:
        [{longest: command-00-x}, {longest: command-01-x}, {longest: command-02-x},
         {longest: command-03-x}, {longest: command-04-x}, {longest: command-05-x},
         {longest: command-06-x}, {longest: command-07-x}, {longest: command-08-x},
         {longest: command-09-x}, {longest: command-10-x}, cancel]
      targets: [{self: {}}, {owner: {}}]
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
      - {name: {longest: command-06-x}, class: journal, action: true}
      - {name: {longest: command-07-x}, class: journal, action: true}
      - {name: {longest: command-08-x}, class: journal, action: true}
      - {name: {longest: command-09-x}, class: journal, action: true}
      - {name: {longest: command-10-x}, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: {longest: c}}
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
    - endpoint: {longest: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.b}
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
      - {name: {longest: command-06-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-07-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-08-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-09-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-10-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: a}}
    - endpoint: {longest: com.ccccccccccccccccccccccccccccc.d}
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
      - {name: {longest: command-06-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-07-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-08-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-09-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-10-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: b}}
    - endpoint: {longest: com.eeeeeeeeeeeeeeeeeeeeeeeeeeeee.f}
      commands:
      - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-03-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-04-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-05-x}, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
      - {name: {longest: command-06-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-07-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-08-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-09-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: {longest: command-10-x}, class: journal, action: true, targets: [{self: {}}, {owner: {}}]}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], targets: [{self: {}}, {owner: {}}], instance: {longest: c}}
  cite: "§13.9 Caller grants, policy gate"

# ---- endpoints ----
- name: serve-maximum                    # twelve commands, each on every plane possible; its pool and actions add three
  profile: endpoint-serve
  params:
    owner: {longest: u_a}
    actor: {longest: A}
    endpoint: {longest: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.b}
    instance: {longest: a}
    epoch: {longest: "9007199254740991"}
    connId: {longest: A}
    timers: true
    pools: [{longest: p}]
    commands:
    - {name: {longest: command-00-x}, class: ephemeral, rails: [one, all, inst]}
    - {name: {longest: command-01-x}, class: ephemeral, rails: [one, all, inst]}
    - {name: {longest: command-02-x}, class: ephemeral, rails: [one, all, inst]}
    - {name: lease, class: ephemeral, rails: [one, all, inst]}
    - {name: commit, class: ephemeral, rails: [one, all, inst]}
    - {name: resume, class: ephemeral, rails: [one, all, inst]}
    - {name: {longest: command-06-x}, class: journal, action: true}
    - {name: {longest: command-07-x}, class: journal, action: true}
    - {name: {longest: command-08-x}, class: journal, action: true}
    - {name: {longest: command-09-x}, class: journal, action: true}
    - {name: {longest: command-10-x}, class: journal, action: true}
    - {name: {longest: command-11-x}, class: journal, action: true}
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
