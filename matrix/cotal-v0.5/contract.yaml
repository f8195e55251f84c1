# Cotal Wire Specification v0.5: the messaging plane (chat, direct messages, anycast, presence, channel registry, durable backstop) and the
# control surface (endpoint rails, submissions, facts, events, timers, record ingress, pools, contract artifacts, step journal, records and
# auth stores). Citations refer to the specification. "(fixed here)" marks a name that it leaves to the implementation.
# To add a subject, name its owners in resources.yaml, and add a row to one of rows-subjects-*.yaml.

contract: cotal-v0.5
strict: true
base: [connection-id]                    # §2, §13.2: every profile has connId, the user's public key or a nonce of at least 128 bits

document:
  title: Cotal Wire Specification
  version: "0.5"
  date: "2026-08-18"
  table:                                 # the lines of the ownership matrix, as rows cite them; for matrix show --order document
    - §13.9 Request publish
    - §13.9 Reply subscribe
    - §13.9 Serve subscribe
    - §13.9 Reply publish
    - §13.9 Journal submission append
    - §13.9 Canonicalizer consume
    - §13.9 Canonical decisions
    - §13.9 Canonicalizer CAS-winner
    - §13.9 Caller durable reads
    - §13.9 Accepted-fact consume
    - §13.9 Result facts
    - §13.9 Live event progress
    - §13.9 Claim / action / checkpoint commits
    - §13.9 Contract-artifact publication
    - §13.9 Contract-artifact read
    - §13.9 Record write ingress
    - §13.9 Record writer consume
    - §13.9 Reader/pool/effects consumer provisioning
    - §13.9 Events
    - §13.9 Timer schedule request
    - §13.9 Timer request consume
    - §13.9 Timer fire consume
    - §13.9 Session .in publish
    - §13.9 Session .in subscribe
    - §13.9 Session .out publish
    - §13.9 Session .out subscribe
    - §13.9 Session ledger
    - §13.9 Credential ledger
    - §13.9 Auth-ledger enumeration
    - §13.9 Obligation enumeration
    - §13.9 Work-pool enqueue
    - §13.9 Work-pool reconciliation probe
    - §13.9 Virtual-endpoint activation watch
    - §13.9 Work-pool consume
    - §13.9 Lease issue
    - §13.9 Lifecycle mapping
    - §13.9 Acceptance obligation
    - §13.9 Terminal pool cleanup
    - §13.9 Retirement settlement
    - §13.9 Drain commit applier
    - §13.9 Drain route reconciler
    - §13.9 Drain effects canceller
    - §13.9 Auth endpoint rail
    - §13.9 Retirement requester
    - §13.9 Governance head
    - §13.9 Writer table

origin: {built-in: cotal-v0.5, release: "1.2.0"}   # keep this in a copy: the audit compares the copy with the built-in contract

subjects:
  P: "cotal.{space}"                     # §3: every wire subject is rooted here

broker:
  floor: "2.12"
  max_control_line: 65536                # §13.12: the CONNECT line carries the largest credential of the fixture set
  max_payload: 270336                    # §13.12: an artifact of 256 KiB is one message, and 8 KiB are for its envelope and headers

topologies:
  single:                                # §9 "Account = space": the whole space is in one account
    accounts: [space]
    place:
      "*": space
  split:                                 # Choice 15, design/cotal#topologies: authoritative stores are in an account without untrusted credentials
    default: true
    accounts: [space, authority, callout]
    closed: [authority, callout]           # design/compiler#overlays: an overlay's holder there could redirect an acknowledgement onto an authoritative row
    place:
      "*": space
      EPF: authority                     # facts
      EPW: authority                     # pools
      EPT: authority                     # timers
      EPC: authority                     # contracts
      WFJ: authority                     # journals
      records: authority
      auth: authority
      members: authority                 # authorizes durable delivery
      acl: authority
      managerLease: authority            # the delivery lease stays in the space's account, because agents read it (App. B)
      callout: callout                   # the callout receives every other connection of its account, so it needs its own
      sentinel: callout

grammars:
  space:
    token: "[A-Za-z0-9_-]{1,32}"
    hint: "1 to 32 of A-Z a-z 0-9 _ -"
  owner:                                 # §2: u_ and base32-lower in an authenticated deployment
    token: "local|u_[a-z2-7]{26}"
    hint: "u_ and 26 of a-z 2-7, or local in open mode"
  actor:                                 # §2: '-' is reserved as the separator of the dash-form
    token: "[A-Za-z0-9_]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ (no '-': it separates owner and actor in durable names)"
  role:
    token: "[A-Za-z0-9_]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _"
  uid:                                   # §13.1 lifecycle UID
    token: "[a-z0-9]{26,32}"
    hint: "26 to 32 of a-z 0-9, at least 128 bits of randomness, never reused"
  instance:                              # §13.1 instanceId
    token: "[a-z0-9]{26,32}"
    hint: "26 to 32 of a-z 0-9, minted once by the provisioner for the endpoint's lifetime"
  epoch:                                 # §13.1: unsigned, no leading zero, so equal epochs have equal tokens
    token: "0|[1-9][0-9]{0,15}"
    hint: "0, or a decimal number without leading zeros"
  accountKey:                            # public key of an account, as $SYS subjects carry it
    token: "A[A-Z2-7]{55}"
    hint: "the account's public key: A and 55 of A-Z 2-7"
  channel:
    dotted: "[A-Za-z0-9_-]+"
    wildcards:
      star: inner-only                   # a final '*' in a history filter admits '>', and no deny can prevent that
      tail: true
    hint: "segments of A-Z a-z 0-9 _ - joined by '.'; '>' may end it; '*' may stand anywhere but last (list the channels, or use
      '>')"
  endpoint:                              # §13.2: labels admit no '_', so the token form is bijective
    dotted: "[a-z0-9]([a-z0-9-]*[a-z0-9])?"
    max: 64
    as-token:
      ".": "_"
    hint: "a core name such as manager, or reverse-DNS such as com.acme.deploy: labels of a-z 0-9 -, no '_', no leading or trailing '-'"
  kindName:                              # a third party's record kind (§13.7); becomes a token as an endpoint does, bijectively
    dotted: "[a-z0-9]([a-z0-9-]*[a-z0-9])?"
    max: 64
    as-token:
      ".": "_"
    hint: "reverse-DNS, such as com.acme.build: labels of a-z 0-9 -, no '_', no leading or trailing '-'"
  command:
    token: "[a-z0-9-]{1,32}"
    hint: "1 to 32 of a-z 0-9 -"

  pool:                                  # §13.2: as a command token; no '_', so a pool's durable name splits at its last '_'
    token: "[a-z0-9-]{1,32}"
    hint: "1 to 32 of a-z 0-9 -"
  id:                                    # §13.2: request ids, session ids, handle ids
    token: "[A-Za-z0-9_-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ -"
  goalId:
    token: "[A-Za-z0-9_-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ -"
  token:                                 # a checkpoint token (§13.6)
    token: "[A-Za-z0-9_-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ -"
  nameToken:                             # the name that an epname record claims (§13.7)
    token: "[A-Za-z0-9_-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ -"
  keyId:                                 # a signing key's id in the trust-anchor registry (§13.10)
    token: "[A-Za-z0-9_-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 _ -"
  gen:                                   # §13.7 goaleff: the acceptance's sourceSeq
    token: "[1-9][0-9]{0,15}"
    hint: "a decimal number from 1, without leading zeros"
  digest:                                # §13.7: SHA-256, lower-case hex
    token: "[0-9a-f]{64}"
    hint: "64 of 0-9 a-f"
  digestId:                              # §14.5: unpadded base64url of a SHA-256
    token: "[A-Za-z0-9_-]{43}"
    hint: "43 of A-Z a-z 0-9 _ -"
  runId:                                 # Choice 12: the specification admits '_', which would make wfj_<runId>_<takeoverId> ambiguous
    token: "[A-Za-z0-9-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 - (no '_': it separates run and takeover in the replay durable's name)"
  takeoverId:
    token: "[A-Za-z0-9-]{1,64}"
    hint: "1 to 64 of A-Z a-z 0-9 - (no '_': it separates run and takeover in the replay durable's name)"
  gid:                                   # §13.9: the grant id has no separator, so a reader's name is unambiguous
    token: "[a-z0-9]{1,16}"
    hint: "1 to 16 of a-z 0-9"
  index:                                 # §13.9: zero-based index of a subtree within its grant
    token: "0|[1-9][0-9]{0,3}"
    hint: "0 to 9999, without leading zeros"
  eventTopic:                            # below ev: a cluster, then an event (§13.2 Reserved event topics)
    dotted: "[A-Za-z0-9_-]+"
    wildcards:
      tail: true
    hint: "segments of A-Z a-z 0-9 _ - joined by '.'; '>' may end it"

records:
  target:                                # §13.2: the authorization mode and the target tokens that it pins
    one-of:
      none: {}
      self: {}
      owner: {}
      any: {}
      child: {}
      ledger:
        tOwner: owner
      handle:
        tOwner: owner
        tActor: actor
        tUid: uid
  command-grant:
    name: command
    class: [ephemeral, journal]          # ephemeral commands use the request rails, journal commands use submissions
    rails:                               # for an ephemeral command
      list: [one, all, inst]
      optional: true
    instance:                            # required by the rail inst
      grammar: instance
      optional: true
    targets:                             # omitted in a whole capability, which has its own targets
      list: target
      optional: true
    action:                              # §13.6: the caller may follow its own goals; an action is submitted, never requested
      bool: false
      needs: {class: journal}
  serve-command:                         # a registered command of an endpoint
    name: command
    class: [ephemeral, journal]
    rails:                               # no row uses rails or targets; compiling a handle reads them from the same file (§13.6)
      list: [one, all, inst]
      optional: true
    targets:                             # the target forms that it admits; not "any", which no handle confers
      list: [untargeted, self, owner, child, ledger, handle]
      optional: true
    action:
      bool: false
      needs: {class: journal}
  reader:                                # a durable that the read mediator binds for one lifecycle (§13.9 Consumer-name grammar)
    one-of:
      dec:                               # its decisions, per journal capability
        endpoint: endpoint
      goal:                              # its goal results, per action capability
        endpoint: endpoint
      events:                            # event catch-up below ev, per granted subtree
        endpoint: endpoint
        gid: gid
        n: index
        topic: eventTopic
      progress:                          # event catch-up of its own goals
        endpoint: endpoint
        gid: gid
        n: index
      # A record read stays within one readable kind, so it never covers the bucket's root or an authoritative kind. If the kind's key names
      # a caller, the holder reads only its own (§13.9 Caller durable reads: "confined to the caller's own rails").
      record:
        gid: gid
        n: index
        subtree:                         # without a subtree the reader grants nothing
          pattern: records
          within: "kinds where readable"
          never: "kinds where never-deleted"
          own: [owner, actor, uid]
          optional: true
  bound-reader:                          # a reader as the read mediator sees it: the subtree is the caller's, never the mediator's
    one-of:
      dec: {endpoint: endpoint}
      goal: {endpoint: endpoint}
      events: {endpoint: endpoint, gid: gid, n: index, topic: eventTopic}
      progress: {endpoint: endpoint, gid: gid, n: index}
      record:
        gid: gid
        n: index
        subtree: {pattern: records, within: "kinds where readable", never: "kinds where never-deleted", optional: true}
  caller-readers:                        # one lifecycle that the read mediator reads for
    owner: owner
    actor: actor
    uid: uid
    readers:
      list: bound-reader
      optional: true
    messages:                            # also its history, direct messages, durable copies and anycast work
      bool: false
    role:
      grammar: role
      optional: true
    allowSubscribe:                      # its read ACL: the channels whose history it may read
      list: channel
      optional: true
  commit-key:                            # §13.9 Drain commit applier: the closed class of records that a self-class commit may name
    one-of:
      svc-status:
        endpoint: endpoint
        instance: instance
      goal-status:
        endpoint: endpoint
        cOwner: owner
        cActor: actor
        cUid: uid
        goalId: goalId
      cp-status:
        endpoint: endpoint
        token: token
      lease-spec:
        endpoint: endpoint
        pool: pool
        cOwner: owner
        cActor: actor
        cUid: uid
        id: id
      lease-status:
        endpoint: endpoint
        pool: pool
        cOwner: owner
        cActor: actor
        cUid: uid
        id: id
  completion:                            # §13.9 Drain effects canceller: the one terminal fact of an acceptance
    one-of:
      eff:
        cOwner: owner
        cActor: actor
        cUid: uid
        id: id
      result:
        cOwner: owner
        cActor: actor
        cUid: uid
        goalId: goalId
  capability:
    endpoint: endpoint
    whole:                               # '*' in the command position (§13.9 Caller grants, Choice 2)
      bool: false
      needs:                             # '*' also admits cancel, because a pattern cannot exclude a token
        registered:
          has: cancel
      hint: "enumerate the commands instead; or list in registered every command that the endpoint registers, cancel included"
    registered:                          # the endpoint's registered commands except describe; each must be in commands
      list: command
      optional: true
      within: commands.name
    targets:                             # for a whole capability
      list: target
      optional: true
    commands:                            # §13.6: each name once; a second instance, or other targets on another rail, needs another capability
      list: command-grant
      unique: name
    pools:                               # the pools that its work goes to; no row uses them, as a worker has no grant on a pool (§13.5)
      list: pool
      optional: true
    events:                              # live event subtrees of the endpoint's clusters (§13.9 Live event progress)
      list: eventTopic
      optional: true
    reads:                               # record subtrees, confined like a reader's; no row uses them, as the read mediator answers
      list:
        pattern: records
        within: "kinds where readable"
        never: "kinds where never-deleted"
        own: [owner, actor, uid]
      optional: true

  # The targets that a handle confers (§13.6) name the signed owner. They never default to the caller's owner, and are never "any".
  conferred-target:
    one-of:
      none: {}
      self: {}
      owner:
        tOwner: owner
      child:
        tOwner: owner
      ledger:
        tOwner: owner
      handle:
        tOwner: owner
        tActor: actor
        tUid: uid
  conferred-command:
    name: command
    class: [ephemeral, journal]
    rails:
      list: [one, all, inst]
      optional: true
    instance:
      grammar: instance
      optional: true
    targets:
      list: conferred-target
    action:
      bool: false
      needs: {class: journal}
  conferred:
    endpoint: endpoint
    whole:                               # the rows test it; true grants nothing, because a handle confers no '*' row
      bool: false
    commands:                            # a grant names a command once per target; the endpoint decides its class
      list: conferred-command
    events:
      list: eventTopic
      optional: true

variants:
  target:
    none: []
    self: [self]
    owner: [owner, "{owner}"]            # §13.2: never minted with a wildcard target owner
    any: [any, "*"]                      # §13.2: operator and admin capabilities only
    child: [child, "{owner}"]            # §13.2: the ceiling is the caller's own owner
    ledger: [ledger, "{tOwner}"]
    handle: [handle, "{tOwner}", "{tActor}", "{tUid}"]
  conferred-target:
    none: []
    self: [self]
    owner: [owner, "{tOwner}"]           # §13.2: a redemption pins the issuer-signed target owner
    child: [child, "{tOwner}"]
    ledger: [ledger, "{tOwner}"]
    handle: [handle, "{tOwner}", "{tActor}", "{tUid}"]
  commit-key:
    svc-status: [svc, "{endpoint}", "{instance}", status]
    goal-status: [goal, "{endpoint}", "{cOwner}", "{cActor}", "{cUid}", "{goalId}", status]
    cp-status: [cp, "{endpoint}", "{token}", status]
    lease-spec: [lease, "{endpoint}", "{pool}", "{cOwner}", "{cActor}", "{cUid}", "{id}", spec]
    lease-status: [lease, "{endpoint}", "{pool}", "{cOwner}", "{cActor}", "{cUid}", "{id}", status]
  completion:
    eff: [eff, "{cOwner}", "{cActor}", "{cUid}", "{id}"]
    result: [goal, "{cOwner}", "{cActor}", "{cUid}", "{goalId}", result]

# §13.7: the keys of the records bucket. split: two keys, .spec and .status. never-deleted: a head, for which a deletion marker means
# corruption. readable: a caller may read it through the mediator. An instance writes the kinds that are both split and readable through its
# ingress rail, with one record writer each (§13.9 Record write ingress). Where the specification leaves the halves open, its matrix rows
# decide: contracts, policy and frontier are single keys.
kinds:
  svc:
    key: "svc.{endpoint}.{instance}"
    split: true
    readable: true                       # a caller freezes the registry for a scatter (§13.5)
    cite: "§13.7"
  signer:
    key: "signer.{keyId}"
    split: true
    cite: "§13.7"
  handle:
    key: "handle.{keyId}.{id}"
    split: true
    cite: "§13.7"
  contracts:                             # the advisory browse index
    key: "contracts.{endpoint}"
    readable: true
    cite: "§13.7 Descriptor and describe"
  goal:
    key: "goal.{endpoint}.{owner}.{actor}.{uid}.{goalId}"
    split: true
    readable: true
    cite: "§13.7"
  goalidx:
    key: "goalidx.{endpoint}.{owner}.{actor}.{uid}.{goalId}"
    cite: "§13.7"
  goaleff:
    key: "goaleff.{endpoint}.{owner}.{actor}.{uid}.{goalId}.{gen}"
    cite: "§13.7"
  epname:
    key: "epname.{endpoint}.{nameToken}"
    cite: "§13.7"
  epmig:
    key: "epmig.{endpoint}"
    cite: "§13.7"
  cp:
    key: "cp.{endpoint}.{token}"
    split: true
    readable: true
    cite: "§13.7"
  lease:
    key: "lease.{endpoint}.{pool}.{owner}.{actor}.{uid}.{id}"
    split: true
    cite: "§13.7"
  lifecycle-head:                        # the alias's current mapping, and the only source of mappingRevision
    key: "lifecycle.{owner}.{actor}"
    never-deleted: true
    cite: "§13.7 lifecycle head; §13.1"
  lifecycle:                             # append-only audit; callers read neither it nor the head, which has the same first token
    key: "lifecycle.{owner}.{actor}.{uid}"
    split: true
    cite: "§13.7"
  uid:
    key: "uid.{uid}"
    never-deleted: true
    cite: "§13.7; §13.1 reservation"
  frontier:
    key: "frontier.{uid}"
    never-deleted: true
    cite: "§13.7"
  policy:
    key: "policy.{endpoint}.{digest}"
    never-deleted: true
    cite: "§13.7; §13.6"
  govern:
    key: "govern.{endpoint}"
    never-deleted: true
    cite: "§13.7; §13.6"
  oblig:                                 # target first, so a retirement lists one prefix; "ep" if there is no target
    key: "oblig.{tUid}.{endpoint}.{owner}.{actor}.{uid}.{id}"
    never-deleted: true
    cite: "§13.7; §13.8"
  run:
    key: "run.{endpoint}.{runId}"
    split: true
    cite: "§13.7; §14.3"
  answer:
    key: "answer.{endpoint}.{token}.{digestId}"
    never-deleted: true
    cite: "§13.7; §14.5"
  notice:
    key: "notice.{endpoint}.{runId}.{digestId}.{digestId}"
    split: true
    cite: "§13.7; §14.5"
  migration:
    key: "migration.{endpoint}.{runId}.{digestId}"
    split: true
    cite: "§13.7; §14.5"

third-party:                             # what an overlay may add: §13.7, "third-party kinds register under reverse-DNS kind names"
  kinds:
    name: kindName
    where:                               # the kinds that the ingress, its record writers and the read mediator handle
      split: true
      readable: true
      never-deleted: false

roles:                                   # the profile that cotalctl uses for each of its own duties
  provision: provisioner
  teardown: teardown
  push-claims: claims-pusher
  doctor: doctor
  inspect: inspector
  probe-connect: probe
  probe-schedules: schedule-probe
  scale-replicas: replica-scaler

# What cotalctl's own processes need: every row of the profiles with which they log in, except the unused ones. The provisioner and the
# doctor also need the profiles of their roles.
processes:
  plane:
    profiles: [admission-mediator, auth, auth-barrier, auth-listener, auth-reader, auth-scanner, canonicalizer, claims-pusher, commit,
               contract-publisher, delivery, deprovisioner, doctor, drain-applier, drain-canceller, drain-reconciler, handle-writer,
               inspector, lifecycle-minter, mapping-reader, provisioner, purger, read-mediator, records-scanner, registration,
               retirement-cleaner, retirement-executor, run-driver, run-purger, space-operator, storage-keeper, storage-notifier]
    unused: [CANON-CONSUME, CANON-DECIDE, CANON-ENQUEUE, CANON-OCCUPANCY, COMMIT-MIGRATION, DELIVERY-LEASE-GET, DELIVERY-LEASE-PUT,
             DELIVERY-REPLY, DELIVERY-SERVE-ALL, DELIVERY-SERVE-INST, DELIVERY-SERVE-ONE, EVENTS, EXECUTOR-API-INFO, EXECUTOR-RECORDS-INFO,
             FANOUT-BIND, FANOUT-CHANNELS-GET, FANOUT-CHAT-INFO, FANOUT-PRESENCE-GET, FANOUT-PRESENCE-INFO, FANOUT-WRITE, LISTENER-API-INFO,
             LISTENER-GATE-GET, MEMBERS-GET, MEMBERS-INFO, MEMBERS-PUT, OBLIG-RECORDS-INFO, PROV-ACL, PROV-AUTH, PROV-CHANNELS,
             PROV-CHANNELS-GET, PROV-CHANNELS-PUT, PROV-DELIVERY-LEASE, PROV-EPC, PROV-EPJ, PROV-EPR, PROV-EPT-REQ, PROV-FANOUT, PROV-INBOX,
             PROV-MANAGER-LEASE, PROV-MEMBERS, PROV-MEMBERSHIP, PROV-PRESENCE, PROV-READER, PROV-WFJ, READER-ACL-GET, READER-CALLER-ACL-GET,
             READER-CHANNELS-GET, READER-DEC-BIND, READER-DLV-BIND, READER-DLV-INFO, READER-DM-BIND, READER-EVE-BIND, READER-FACTS-GET,
             READER-GOAL-BIND, READER-HANDOFF, READER-HISTORY, READER-INFO, READER-PRESENCE-GET, READER-PROGRESS-BIND, READER-REC-BIND,
             READER-REPLY, RECORD-INGRESS-SVC, RUN-REPLAY, SCAN-API-INFO, SCAN-AUTH-INFO, SCAN-RECORDS-INFO]
    formerly: {storage-keeper: admin, storage-notifier: operator}
  services:
    profiles: [activator, admission-mediator, canonicalizer, commit, delivery, goal-writer, inspector, mapping-reader, membership-rw,
               read-mediator, record-writer, session-serve, supervisor, timer-writer]
    unused: [CONTRACTS-INDEX, EVENTS, FANOUT-PRESENCE-INFO, FANOUT-WRITE, FEED-MEMBERS-INFO, GOAL-BIND, INSPECT-CONSUMER,
             INSPECT-CONSUMER-LIST, MANAGER-TIMER-FIRE, MANAGER-TIMER-FIRE-BIND, MANAGER-TIMER-REQUEST, MAPPING-INFO, MEMBERS-INFO,
             OBLIG-RECORDS-INFO, READER-REPLY, RECORD-INGRESS, RECORD-INGRESS-SVC]
  evictor:
    profiles: [connection-evictor, evictor, membership-observer]
    unused: [OBSERVER-EVENTS]
  provisioner:
    profiles: [deprovisioner, doctor, inspector]
    unused: [INSPECT-CONSUMER, INSPECT-STREAM, TEARDOWN-ACL, TEARDOWN-CHANNELS, TEARDOWN-CHAT, TEARDOWN-DELIVERY-LEASE, TEARDOWN-DLV,
             TEARDOWN-DM, TEARDOWN-INBOX, TEARDOWN-MANAGER-LEASE, TEARDOWN-MEMBERS, TEARDOWN-MEMBERSHIP, TEARDOWN-PRESENCE, TEARDOWN-TASK]
  doctor:
    profiles: [supervisor]
    unused: [CONTRACTS-INDEX, DELIVERY-ADMIN, EVENTS, INSPECT-CONSUMER, MANAGER-EFFECTS-BIND, MANAGER-LEASE-PUT, MANAGER-REPLY,
             MANAGER-SERVE-ALL, MANAGER-SERVE-INST, MANAGER-SERVE-ONE, MANAGER-TIMER-FIRE, MANAGER-TIMER-FIRE-BIND, MANAGER-TIMER-REQUEST,
             RECORD-INGRESS, REPLY]

settings:
  deployment:                            # §7: written at space creation, so that the effective class is on the wire
    default: local
    values:
      local:
        deliveryDefault: durable
      public:
        deliveryDefault: live
    cite: "§7 Channels"

lifecycles:
  principal:
    profile: agent
    by: provisioner
    removed-by: deprovisioner
    once: true                           # §13.1: a lifecycle uid is never reused
    cite: "§8 Durable consumers; §13.1 Cross-plane scoping"
    durables:
      - consumer: dmD
      - consumer: dlvD
      - consumer: svcD                   # anycast work belongs to the role, so the durable outlives every holder (§8)
        when:
          role: present
        keep: true
      - consumer: decD                   # readers: bound by the read mediator, which cannot create them (§13.9)
        each: [readers as r]
        when:
          r: dec
      - consumer: goalD
        each: [readers as r]
        when:
          r: goal
      - consumer: eveD
        each: [readers as r]
        when:
          r: events
        filter: "{P}.epe.{r.endpoint}.*.*.ev.{r.topic}"
      - consumer: eveD
        each: [readers as r]
        when:
          r: progress
        filter: "{P}.epe.{r.endpoint}.*.*.goal.{owner}.{actor}.{uid}.>"
      - consumer: recD
        each: [readers as r]
        when:
          r: record
          r.subtree: present
        filter: "$KV.{records.bucket}.{r.subtree}"
    records:
      - bucket: acl                      # the trusted reader re-authorizes each durable copy against this (§8, §9 item 5)
        key: "{owner}-{actor}-{uid}"
        value:
          allowSubscribe: "{allowSubscribe}"
          allowPublish: "{allowPublish}"
          role: "{role}"
          activationFrontier:            # §8: the open end of this lifecycle's interval, per stream
            DM: "{frontier.DM}"
            DLV: "{frontier.DLV}"
          capabilities: "{capabilities}" # mediated reads are authorized against capabilities and readers (§13.9)
          readers: "{readers}"
          joined:                        # the lifecycle begins as a member of these channels, or else of all that it may read
            after: "{frontier.CHAT}"
            channels: "{subscribe}"
        added: [capabilities, readers, joined]

  # The durables of one endpoint: its instances share eff_ and pool_, while each has its own fire_. Registration writes the service spec and
  # the governance head, so they are not listed here. A spec names the digests of cluster documents, and every registration contends on the
  # head under the endpoint's frozen gate, so that it cannot drop a governed binding (§13.7).
  endpoint:
    profile: endpoint-serve
    by: provisioner
    removed-by: provisioner              # §13.9: the same row has the "matching CONSUMER.DELETE"
    cite: "§13.9 Reader/pool/effects consumer provisioning, Timer fire consume"
    durables:
      - consumer: effD                   # an endpoint that journals has decisions to effect or skip
        when:
          commands:
            any:
              class: journal
      - consumer: poolD
        each: [pools as pool]
      - consumer: fireD
        when:
          timers: true

  # The durables of one instance. They are removed while the endpoint's other instances keep serving.
  instance:
    profile: endpoint-serve
    by: provisioner
    removed-by: provisioner
    cite: "§13.9 Timer fire consume; §13.1 instanceId"
    durables:
      - consumer: fireD
        when:
          timers: true

# What a compromised holder can still do. Each row names the residuals that apply to it.
residuals:
  REDIRECT-ACK:
    who: a publisher on a subject that a stream captures
    can: "name any subject of the account as the reply, so that the broker's acknowledgement is stored there: it replaces a KV
      row, squats a fact, or lies in DM under a forged sender"
    bound: "the content is the acknowledgement or an error text, never chosen bytes of another; readers close-parse every row;
      no account but this one"
    warn: [single]
    deputy: [ack]
    cite: "§9 Consumer-delivery confused deputy"
  EXHAUST:
    who: a publisher on a subject that a stream captures, or a holder of a consumer create
    can: "fill the streams and the disk that all spaces of the broker share, and create consumers, or one that holds any number of
      messages unacknowledged, until the store answers no more"
    bound: "nothing but the credential's lifetime: neither this contract nor the account sets a quota"
    cite: "§8 Backing streams (no limit is stated)"
  HEADER-ORACLE:
    who: a publisher on a subject that a stream captures
    can: "learn the last message id of the stream, or the last sequence of any subject in it, from the Nats-Expected-Last headers"
    bound: "equality tests on ids and sequences, never content; no configuration closes it"
    probe: [learn-id]
    cite: "§9 metadata bound"
  DEDUP-SQUAT:
    who: a publisher into a stream whose message ids are chosen by publishers
    can: "publish first under another's message id, so that the other's publish is answered as a duplicate and stores nothing"
    bound: "the duplicate window, and ids that the holder can predict; a client treats a duplicate with an unknown sequence as
      an error"
    probe: [take-id]
    cite: "§8 message id"
  JUNK-TOKEN:
    who: a publisher whose grant has a wildcard in the subject
    can: "store messages whose token at that place is no routing token, such as a literal '*'"
    bound: "no consumer that is literal there receives them; parsers drop them (§3); they count against the stream's limits"
    probe: [store-wildcard]
    cite: "§3 Subject layout"
  KV-BLIND:
    who: a writer of a KV key
    can: "overwrite or delete a row without its revision: the broker tells neither from a guarded write"
    bound: "the keys of the row; roll-up is off, so no write reaches another key"
    probe: [overwrite]
    cite: "§13.9 direct and mediated rows"
  REDIRECT-STATUS:
    who: a holder of a bind on a pull consumer
    can: "send the consumer's status answers to any subject, where they replace a row by an empty message; stored messages keep
      their own subject"
    bound: "the account; acknowledgement rights convey the same pull"
    deputy: [status, stored]
    cite: "§9 Consumer-delivery confused deputy"
  REDIRECT-STORED:
    who: a holder of a consumer create
    can: "make the consumer push to any subject outside its stream, and durable, so that it outlives the credential"
    bound: "messages that the filter of the grant admits, under their original subjects"
    deputy: [stored]
    cite: "§9 Consumer-delivery confused deputy; §13.9 Mediated reads"
  REDIRECT-STORED-GET:
    who: a holder of a direct get
    can: "have the stored message, with its headers or without any, published on any subject of the account"
    bound: "messages below the key of the grant: contract artifacts, which are public. Only trusted services hold such a grant"
    deputy: [payload]
    cite: "§13.9 Mediated reads"
  REDIRECT-SCHEDULE:
    who: a publisher into a stream that takes schedules
    can: "have the server publish any payload, or a copy of another subject's last message, on any subject of the stream and at any time"
    bound: "the subjects of that one stream; a handler acts only on its own generation, deadline and sibling origin"
    deputy: [schedule]
    cite: "§13.12 timer scheduling"
  REDIRECT-API:
    who: a holder of any JetStream API request
    can: "send the JSON of the answer to any subject of the account, where it is stored if a stream captures it"
    bound: "the answer's own JSON; readers close-parse every row"
    deputy: [api]
    cite: "§13.9 response injection"
  REDIRECT-SYS:
    who: a holder of any request in the system account
    can: "send the answer to any subject of the system account: an event that no server has sent, or an answer to another's request.
      Servers take it too: one counts as gone, or nothing is placed on it, for as long as such answers go on"
    bound: "the answer's own bytes; the system account, where nothing is stored; a request is done only if it has a reply, and no answer
      has one; a server's next statistics mend what servers think of it; whoever else reads there compares the server's id and
      close-parses"
    deputy: [system]
    cite: "§13.9 response injection"
  BODY-READ:
    who: a holder of STREAM.MSG.GET
    can: "read every message of the stream: the body selects it, not the subject"
    bound: "one stream"
    covers: [A017]
    cite: "§13.9 Mediated reads"
  META:
    who: a holder of STREAM.INFO, CONSUMER.INFO or CONSUMER.LIST
    can: "list the subject names and counts of the stream, or the names and filters of its consumers"
    bound: "metadata, never content"
    covers: [A018]
    cite: "§9 The read bound is on content"
  WATCH-ALL:
    who: a holder of a consumer create with a free filter on a bucket
    can: "watch every key of the bucket, or any selection of them, retained values included"
    bound: "channels, presence and membership: what its readers are shown as a whole; no bucket that decides or authorizes"
    covers: [A014]
    cite: "App. B; §6; §8 KV buckets"
  USAGE:
    who: a holder of the account's API INFO
    can: "read how many streams, consumers and bytes the account has, and its limits"
    bound: "counts and limits; no name, no subject, no content"
    covers: [A018]
    cite: "§9 metadata bound; App. B"
  KV-WATCH-FOREIGN:
    who: a holder of a consumer create with a free name on a bucket
    can: "change, or read through, a consumer of that bucket that somebody else created"
    bound: "the bucket has no trusted consumer: this contract declares none on it"
    covers: [A016]
    cite: "App. B; §13.9 Consumer-name grammar"
  FOREIGN-CONSUMER:
    who: observer, admin and storage-keeper, on CHAT and (the last two) DM
    can: "create, change, drain, acknowledge or delete the consumers of the stream, other principals' and the plane's scans included. A
      create that has the name only in its body also changes the fan-out durable, or makes it expire: durable delivery can be stopped"
    bound: "the stream; the credential reads all of it by design. Of the subjects that name the fan-out durable, observer and admin have
      only INFO"
    covers: [A014, A016]
    cite: "App. B Observer, Admin"
  FLOW-CONTROL:
    who: a holder of $JS.FC
    can: "answer the flow control of another's push consumer"
    bound: "pacing only; this contract declares no push consumer"
    cite: "App. B"
  READ-ALL-CHAT:
    who: an agent whose allowSubscribe is ">"
    can: "read all chat of the space, live and retained"
    bound: "chat only; a choice of whoever mints"
    reaches:                              # no grammar admits this channel, so only ">" reaches it
      - "{P}.chat.*.*.-"
      - "$JS.API.CONSUMER.CREATE.{CHAT}.*.{P}.chat.*.*.-"
    probe: [receive]
    cite: "§9 item 2"
  GOD-VIEW:
    who: observer (chat), admin and storage-keeper (chat, direct messages, anycast)
    can: "read the plaintext of the whole plane"
    bound: "the messaging plane, enumerated; no endpoint rail, no session; no application publish"
    probe: [receive]
    cite: "App. B Admin; §9"
  ROLE-SHARED:
    who: a holder of a role
    can: "drain, refuse or acknowledge the anycast work of the whole role"
    bound: "one role; work belongs to the role by contract"
    probe: [consumer.next, consumer.ack]
    cite: "§8 svc_<role>"
  REQUEST-UNTRUSTED:
    who: a caller of an endpoint
    can: "send any body to the command, and a reply subject that a careless responder would answer"
    bound: "the caller triple is pinned in the subject; the responder derives its reply from it and validates the target"
    probe: [deliver]
    cite: "§13.2 Replies"
  REPLY-ADDRESS:
    who: an endpoint instance
    can: "answer any caller whose nonce it holds"
    bound: "nonces of requests that it received; attribution is pinned to its instance and epoch"
    probe: [deliver]
    cite: "§13.2 Replies"
  REPLY-UNTRUSTED:
    who: a caller
    can: "be answered by any responder that holds its nonce, a stale one included"
    bound: "the responder's endpoint, instance and epoch stand in the subject; nobody else reads the rail"
    probe: [receive]
    cite: "§13.2 Replies"
  INBOX-SHARED:
    who: whoever mints a second credential with the same connId
    can: "read the answers to the first"
    bound: "whoever mints; connId carries 128 bits and is never reused"
    cite: "§2; §9 item 1"
  INGRESS-EPOCH:
    who: a superseded endpoint instance
    can: "go on consuming requests of its class: no request subject carries an epoch"
    bound: "revocation with verified eviction; its replies are attributably stale"
    cite: "§13.1; §13.9 Serve grants"
  TARGET-ANY:
    who: a holder of the mode any
    can: "name a target of any owner"
    bound: "the named commands; the endpoint checks the target against the current mapping"
    reaches: ["{P}.ep.one.*.*.any.>", "{P}.ep.all.*.*.any.>", "{P}.ep.inst.*.*.*.any.>", "{P}.epj.*.*.any.>"]
    probe: [deliver]
    cite: "§13.2 any"
  HANDOFF-FORGE:
    who: delivery
    can: "hand any bytes to any member as a durable copy, or withhold them"
    bound: "copies carry the original message, whose sender the client checks; it is the trusted reader"
    probe: [store]
    cite: "§8 Durable backstop"
  ACL-FORGE:
    who: provisioner
    can: "rewrite the read ACL that durable copies are authorized against, of every principal"
    bound: "five minutes; the broker's own subscribe grants do not follow the record"
    probe: [overwrite]
    cite: "§9 items 5 and 6"
  STREAM-BODY:
    who: provisioner
    can: "give the stream that it creates or updates any configuration: other subjects, sources, a republish"
    bound: "five minutes, named streams; existing stores are verified against this contract; it may update no protected one"
    covers: [A021]
    deputy: [config]
    cite: "§8 Backing streams"
  SCALE-BODY:
    who: replica-scaler
    can: "give a store that takes no other update any configuration: a limit that evicts what it keeps, a republish, a source"
    bound: "one minute, minted for each update; the tool sends back what the store has, but for the number, and the doctor compares
      every setting"
    covers: [A021]
    deputy: [config]
    cite: "§13.12 Retention floor (fixed here)"
  SCRATCH-BODY:
    who: schedule-probe
    can: "give the scratch stream any configuration: subjects that no other stream captures, every stream of the account as a source,
      a republish onto any subject; so that it reads and places what it will in the account of the timers, fills the disk, and the
      stream stays"
    bound: "one minute to make it in, and one name, which no resource has; whoever lists the streams of the account sees it"
    covers: [A021]
    deputy: [config]
    cite: "§13.12 timer scheduling (fixed here)"
  SCRATCH-ARM:
    who: schedule-probe
    can: "have the scratch stream acknowledge its message on any subject of the account, and fire any bytes on what it captures"
    bound: "while the scratch stream stands; nothing that its configuration does not give already"
    cite: "§13.12 timer scheduling (fixed here)"
  CONSUMER-BODY:
    who: provisioner
    can: "create the named durable with a delivery subject: the subject of the request does not confine its body"
    bound: "five minutes, literal names and filters; whoever binds re-reads the configuration"
    probe: [stored]
    cite: "§13.9 Reader/pool/effects consumer provisioning"
  PURGE-BODY:
    who: purger
    can: "purge the whole stream, or any subject of it: the body selects"
    bound: "CHAT and DM; five minutes; pending direct messages are lost"
    covers: [A021]
    cite: "App. B purger"
  DELETE-ALL:
    who: teardown
    can: "destroy the messaging plane of the space"
    bound: "named streams and buckets of this plane; five minutes; never facts, records or the auth store"
    covers: [A021]
    probe: [stream.delete]
    cite: "App. B teardown"
  CHANNEL-CONFIG:
    who: a writer of the channel registry
    can: "change the delivery class and replay of every channel, the default included"
    bound: "the registry: display and delivery settings, never a read or post ACL"
    probe: [overwrite]
    cite: "§7 Channels"
  DISPLAY-FORGE:
    who: membership-rw
    can: "show a wrong membership to observers"
    bound: "display only: no delivery or authorization reads it"
    probe: [overwrite]
    cite: "§8 Derived channel-membership feed"
  CONNZ-VIEW:
    who: membership-observer
    can: "see every connection and subscription of its account, or of every account where it was minted with the directory, reply inboxes and nonces in flight included"
    bound: "it can subscribe none of them"
    probe: [server-state]
    cite: "§8 Derived channel-membership feed"
  ROSTER-VIEW:
    who: membership-observer
    can: "see the servers, their routes and load, and the names, settings and sizes of the streams and consumers of every account"
    bound: "it reads no message"
    probe: [server-state]
    cite: "§13.13"
  KICK-ANY:
    who: connection-evictor
    can: "disconnect any client of any account of the broker"
    bound: "it reads nothing; a kicked client reconnects unless it is revoked"
    cite: "§13.1 evictPrincipal"
  SERVER-VIEW:
    who: doctor
    can: "read the state of every server and account of the broker: connections, streams, account claims"
    bound: "reads: every request that changes something is refused; what an answer does where it is sent is REDIRECT-SYS and
      CLAIMS-SPREAD"
    probe: [server-state]
    cite: "§13.12 operator assertion"
  CLAIMS-SPREAD:
    who: a holder of CLAIMS.LOOKUP
    can: "have a server's JWT of an account pushed into the other servers' resolvers, as the answer of a lookup is taken for an update:
      where one has an older JWT, the others' is rolled back to it, and a revocation with it (measured)"
    bound: "JWTs of the same account that a server of the broker has stored; where all agree nothing changes; the right JWT can be
      pushed again"
    cite: "§13.12 operator assertion (fixed here)"
  # ---- the control surface (D32): compromised single-purpose principals ----
  INGRESS-JUNK:
    who: a writer of an ingress stream (submissions, record writes, timer requests)
    can: "append any body below its own pinned prefix, in any number"
    bound: "its consumer parses each message closed and takes identity and epoch from the subject; a poison message becomes a
      quarantine fact or is dropped"
    probe: [store]
    cite: "§13.4; §13.9 Journal submission append"
  EVENT-READ:
    who: a subscriber of an endpoint's events
    can: "read every instance's events of the granted subtree, stale ones included"
    bound: "the named cluster's events, or its own goals; its own subscription, never a subject that it chooses"
    probe: [receive]
    cite: "§13.9 Live event progress"
  EVENT-FORGE:
    who: an endpoint instance
    can: "publish events and progress that did not happen, of any caller's goal"
    bound: "its own endpoint, instance and epoch; events drive no effect"
    probe: [store]
    cite: "§13.4 Events are not facts"
  EFFECT-ONCE:
    who: an instance of an endpoint
    can: "acknowledge an accepted decision without effecting it, or refuse it for ever, for the whole class"
    bound: "decisions of its own endpoint; the missing terminal stays visible"
    probe: [consumer.ack]
    cite: "§13.9 Accepted-fact consume"
  POOL-DRAIN:
    who: the endpoint that owns a pool
    can: "acknowledge items that are not settled, so that accepted work vanishes from the pool"
    bound: "its own pools; an acceptance without terminal and without item is re-enqueued"
    probe: [consumer.ack]
    cite: "§13.5 claim; §13.9 Work-pool consume"
  DECIDE-ANY:
    who: canonicalizer
    can: "accept, reject or quarantine any submission, or invent one, and bind any goal"
    bound: "one endpoint; facts are create-only at the broker"
    probe: [store]
    cite: "§13.9 Canonical decisions"
  ENQUEUE-ANY:
    who: canonicalizer
    can: "put work into its endpoint's pools that no acceptance stands behind"
    bound: "one endpoint; workers compare the item with its acceptance"
    probe: [store]
    cite: "§13.9 Work-pool enqueue"
  COMMIT-ANY:
    who: an endpoint's commit principal
    can: "record any result, effect, receipt, work terminal or resume of its endpoint, and rewrite its goal, checkpoint, lease and
      name records"
    bound: "one endpoint; never a decision; facts are create-only at the broker"
    probe: [store, overwrite]
    cite: "§13.9 Result facts, Claim / action / checkpoint commits"
  FORGE-ACCEPT:
    who: admission-mediator
    can: "publish an acceptance, where its function is to reject: the broker cannot tell the two payloads apart"
    bound: "one endpoint; the trust that its canonicalizer has"
    probe: [store]
    cite: "§13.9 Acceptance obligation (D32)"
  OBLIG-REWRITE:
    who: admission-mediator
    can: "overwrite an obligation with a valid terminal value, hiding cleanup debt, or mark it deleted"
    bound: "rows of its endpoint; a deletion marker is refused as corruption"
    probe: [overwrite]
    cite: "§13.9 Acceptance obligation (D32)"
  ARTIFACT-SQUAT:
    who: contract-publisher
    can: "publish bytes under a digest that is not theirs, for ever"
    bound: "readers compare the digest; an artifact once published cannot be replaced"
    probe: [store]
    cite: "§13.7 Content addressing; §13.9 Contract-artifact publication"
  RECORD-FORGE:
    who: the record writer of a kind
    can: "write any spec or status of its kind, of every endpoint"
    bound: "one kind; never a head; readers parse each row closed"
    probe: [overwrite]
    cite: "§13.9 Record writer"
  TIMER-FORGE:
    who: timer-writer
    can: "arm any timer of the space, target another's fire subject, copy another subject's payload, or purge a schedule"
    bound: "the timer stream; a handler acts only on its own generation, deadline and sibling origin"
    covers: [A024]
    probe: [schedule]
    cite: "§13.9 Timer request consume; §13.12"
  FIRE-REPLAY:
    who: an endpoint instance
    can: "acknowledge or refuse the fires of its own timers"
    bound: "its own instance; the reconciler arms again"
    probe: [consumer.ack]
    cite: "§13.6 Awaitable checkpoint"
  READER-ALL:
    who: read-mediator
    can: "read every caller's decisions, results, events and records that it has a durable for, and answer any caller whose nonce
      it holds"
    bound: "literal durables, filtered; never a kind that decides; it writes nothing"
    probe: [consumer.next]
    cite: "§13.9 Mediated reads"
  READER-MESSAGES:
    who: read-mediator
    can: "read the history, the direct messages, the durable copies and the anycast work of the callers that it was minted for, and
      acknowledge what they have not seen"
    bound: "those callers' literal consumers, and the channels of their read ACL; it writes no message"
    probe: [consumer.next]
    cite: "§13.9 Mediated reads"
  READER-DELETE:
    who: provisioner
    can: "delete the reader, pool and effects durables that it was minted for: their cursors are lost"
    bound: "literal names; stored facts are not touched"
    probe: [consumer.delete]
    cite: "§13.9 Reader/pool/effects consumer provisioning; §13.12 CONSUMER.DELETE"
  LEDGER-WRITE:
    who: auth
    can: "reopen a gate, forge or hide a credential or session row"
    bound: "the auth store; it holds no signing key of another account and no deletion of messages"
    probe: [overwrite]
    cite: "§13.1 Credential ledger (D32)"
  EVICT-CALL:
    who: auth, and the manager's supervisor
    can: "have any principal's connections dropped, through delivery"
    bound: "delivery's command; a dropped client reconnects unless it is revoked"
    cite: "§13.1; App. B delivery"
  PLANE-SEIZE:
    who: auth-barrier
    can: "claim the authority plane from a live holder"
    bound: "one row; the holder re-reads it around every scan and stops"
    probe: [overwrite]
    cite: "§13.13"
  SEALED-SCAN:
    who: a sealed scanner
    can: "create a durable push consumer that exports its whole subtree and outlives it: the request's subject does not confine
      its body"
    bound: "its credential never leaves the process's memory; one stream, one literal name"
    probe: [stored]
    cite: "§13.9 Auth-ledger enumeration, Obligation enumeration"
  ALIAS-GATE:
    who: a predecessor of a serving instance, under the same principal
    can: "pass the listener's check with the current epoch: the gate's row carries no lifecycle"
    bound: "requests to retire a lifecycle; the operation is idempotent and checks its target"
    cite: "§13.9 Auth endpoint rail"
  RETIRE-ASK:
    who: retirement-requester
    can: "ask that its one target be retired"
    bound: "one literal target triple; five minutes; the listener checks the caller's own gate"
    probe: [deliver]
    cite: "§13.9 Retirement requester"
  HEAD-REWRITE:
    who: lifecycle-minter
    can: "move the alias's mapping back, or mark a head deleted: the broker tells neither from a guarded write"
    bound: "one alias and uid; five minutes; a marker is refused as corruption"
    probe: [overwrite]
    cite: "§13.1; §13.7 lifecycle head"
  GOVERN-REWRITE:
    who: registration
    can: "change the endpoint's governed bindings and policy selector, register a false service, or delete the policy in force"
    bound: "one endpoint; policies certify themselves, so that a lost one stops admission"
    probe: [overwrite]
    cite: "§13.9 Governance head"
  ANCHOR-FORGE:
    who: space-operator
    can: "register any signing key as a trust anchor, or bring a revoked one back"
    bound: "five minutes"
    probe: [overwrite]
    cite: "§13.9 Writer table; §13.10"
  HANDLE-FORGE:
    who: handle-writer
    can: "un-revoke a handle, or publish a handle that nobody signed"
    bound: "the signature is the authority of the content; revocation also stands in the source gate"
    probe: [overwrite]
    cite: "§13.9 Writer table; §13.1 Source gates"
  ACK-SUPPRESS:
    who: retirement-cleaner
    can: "acknowledge items without a terminal, in every pool of the operation"
    bound: "the operation's discovered pools; it writes nothing; evicted before a frontier closes"
    probe: [consumer.ack]
    cite: "§13.9 Terminal pool cleanup (D32)"
  SETTLE-FORGE:
    who: retirement-executor
    can: "forge a lease settlement or a work terminal in every pool of the operation"
    bound: "the operation's discovered pools; evicted before a frontier closes; no decision, no queue write"
    probe: [store, overwrite]
    cite: "§13.9 Retirement settlement (D32)"
  ONE-SUBJECT:
    who: a drain repair principal
    can: "write any bytes to its one subject, and a deletion marker where that is a record"
    bound: "one literal subject of a closed class; five minutes"
    probe: [store, overwrite]
    cite: "§13.9 Drain commit applier, route reconciler, effects canceller"
  KILL-LIVE:
    who: a holder of an unexpired drain repair credential
    can: "connect again after the fence has evicted it: no ledger row stands behind the credential"
    bound: "five minutes; the same subject"
    cite: "§13.9 RETIREMENT-FENCE residual"
  JOURNAL-FORGE:
    who: run-driver
    can: "append any step to its run's journal"
    bound: "one run; a superseded driver loses the sequence fence, if its successor keeps it"
    probe: [store]
    cite: "§14.4; §14.6"
  RUN-FORGE:
    who: run-records
    can: "rewrite or delete any run, answer, notice or migration of its endpoint"
    bound: "one endpoint; the journal is not touched"
    probe: [overwrite]
    cite: "§14.6; §13.7"
  PURGE-JOURNALS:
    who: run-purger
    can: "purge every run's journal: the body selects the subject"
    bound: "one-shot; the journal stream alone"
    covers: [A021]
    cite: "§14.4 Retirement; App. B purger"
  SESSION-FLOOD:
    who: a party of a session
    can: "send any frames to the other party"
    bound: "one session and epoch, core only; the window is bounded"
    probe: [deliver]
    cite: "§13.6 Session"
  CALLOUT-ANY:
    who: callout
    can: "have any connection admitted as anyone that the account's configuration allows"
    bound: "the allowed accounts of the callout's account; the response's issuer"
    covers: [A022]
    cite: "§10 Auth callout"
  CLAIMS-PUSH:
    who: claims-pusher
    can: "install any account JWT that the operator signed, an older one included: the resolver does not compare issue times on
      a push, so a revocation can be rolled back; and store one that no operator of the broker signed in place of any account's,
      which shuts that account out when a server next loads it (measured)"
    bound: "an account without the operator's signature lets nobody in, and the right JWT can be pushed again; it holds no signing
      key"
    cite: "§9 Account = space (fixed here)"

cutover:                                 # §13.11: a credential from before the cut reaches no endpoint rail after it
  from: cotal-v0.3
  cite: "§13.11"
  planes:
    ep: "{P}.ep.>"
    epc: "{P}.epc.>"
    epe: "{P}.epe.>"
    epf: "{P}.epf.>"
    epj: "{P}.epj.>"
    epr: "{P}.epr.>"
    eps: "{P}.eps.>"
    ept: "{P}.ept.>"
    epw: "{P}.epw.>"
    wfj: "{P}.wfj.>"
    dinbox: "{P}.dinbox.>"
    dlv: "{P}.dlv.>"
  stores: [INBOX, DLV, EPC, EPE, EPF, EPJ, EPR, EPT, EPT_REQ, EPW, WFJ, acl, auth, managerLease, members, records]
  delete: [bstopD, svcD, dmD]            # chatinbox_<id> blocks the new reader; svc_<role> has another filter; dm_<id> fails the doctor
  generations:                           # App. D, 2026-07-03: senders became <owner>.<actor> while the ctl rail still existed
    two-token: ["{P}.ctl.*.*.*", "{P}.inst.*.*.*.*"]
  notes:
    CHAT-SENDER:
      of: cotal-v0.3
      publish: "{P}.chat.*.*.>"
      says: "new subscribers hear an old chat.<id>.a.b as <id>.a in channel b; they must drop it at the surfacing boundary (§3, §9)"
    CHAT-TWO-TOKEN:
      of: two-token
      publish: "{P}.chat.*.*.>"
      says: "old chat with a two-token sender has the new shape, and nothing drops it (App. D)"
    CHAT-READ:
      subscribe: "{P}.chat.*.*.>"
      says: "old subscriptions hear new chat; an observer hears all of it"
    CHAT-HISTORY:
      publish: "{P}.chat.*.*.>"
      stream: CHAT
      says: "old posts stay in the history of a channel, also after the revocation"
    ANYCAST:
      publish: "{P}.svc.*.>"
      stream: TASK
      says: "the new durable of a role hands out old anycast, also after the revocation"
