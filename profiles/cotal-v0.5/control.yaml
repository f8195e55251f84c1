# The control surface: whoever serves an endpoint, decides for it, records for it, or reads for its callers (§13.9). Each holds the
# rows of one transition. {endpoint} is one token wherever it stands in a subject or name.

# ---- one endpoint -----------------------------------------------------------------------------------------------------------------

endpoint-serve:                          # one instance, in one process epoch
  account: space
  trust: single-purpose
  lifetime: 24h
  gate: 16384                            # §13.9: the maximum-command serve credential is one of the fixtures
  params:
    owner:                               # owner, actor: whom a connection sweep attributes it to (§13.1 epgate principal)
      grammar: owner
      default: local
    actor:                               # a principal of its own, unless the registration recorded another
      grammar: actor
      from: instance
    endpoint:
      grammar: endpoint
      also: name                         # as a serve file calls it: it is the service's own name there
    instance: instance
    epoch: epoch
    commands:                            # the registered ones; describe comes of itself, cancel and resume with an action, lease and
                                         # commit with a pool
      list: serve-command
      unique: name                       # §13.6: a command name is declared once
    pools:
      list: pool
      optional: true
    timers:
      bool: false
    kinds:                               # third parties' record kinds that it writes through its ingress rail
      list:
        of: kinds
        where:
          split: true
          readable: true
          third-party: true
      optional: true
    credential:                          # its ID in the ledger, so that it can be evicted alone
      grammar: id
      optional: true
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal, endpoint, instance, credential]
  cite: "§13.9 Serve grants"

canonicalizer:                           # the endpoint's singleton
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    pools:                               # of a virtual endpoint: whose occupancy an admission counts (§13.6)
      list: pool
      optional: true
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.4; §13.9 Canonicalizer consume"

commit:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Result facts, Claim / action / checkpoint commits"

goal-writer:                             # commit and bind, where an endpoint accepts actions itself
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.7 goalidx; §13.9"

admission-mediator:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.8; §13.9 Acceptance obligation"

activator:                               # watches one pool's occupancy; the start of an instance is no broker grant
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    pool: pool
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.6 Virtual endpoints; §13.9 Virtual-endpoint activation watch"

registration:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    endpoint: endpoint
    instance: instance
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Governance head"

run-records:                             # the standing half of a run driver (D14)
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§14.6; §13.9 Writer table"

# ---- one per space ----------------------------------------------------------------------------------------------------------------

contract-publisher:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Contract-artifact publication"

timer-writer:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Timer request consume"

# Split and readable are exactly the kinds that instances write through their ingress rail: svc, goal, cp, and what a contract of
# one's own adds to them.
record-writer:
  family:
    kind:
      of: kinds
      where:
        split: true
        readable: true
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Record writer consume"

# Reads for callers and answers on their reply rails. It hears their requests with a serve credential of the same endpoint,
# instance and epoch: reading and answering need no ingress.
read-mediator:
  account: space
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    instance: instance
    epoch: epoch
    callers:
      list: caller-readers
      unique: uid                        # §13.1: of one lifecycle; the durables of events and records carry no more
      optional: true
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential, endpoint, instance]
  cite: "§13.9 Mediated reads, Caller durable reads"

space-operator:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  cite: "§13.9 Writer table signer"

handle-writer:
  account: authority
  trust: single-purpose
  lifetime: 24h
  cite: "§13.9 Writer table handle"

mapping-reader:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Mediated reads; §13.12 records"

# ---- one lifecycle, session, run --------------------------------------------------------------------------------------------------

lifecycle-minter:                        # one operation on one alias; owner, actor and uid are its target's
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    uid: uid
    retirement:                          # the operation is a retirement, whose barrier records the frontier
      bool: false
  cite: "§13.1; §13.9 Lifecycle mapping"

session-caller:
  account: space
  trust: untrusted
  lifetime:
    class: standing
    default: 1h
    max: 24h                             # §13.6: a live handle's longest life
  params:
    endpoint: endpoint
    sessionId: id
    epoch: epoch                         # of the serving instance
    owner:                               # owner, actor, uid: the holder; an eviction finds it only if owner and actor are given
      grammar: owner
      optional: true
    actor:
      grammar: actor
      optional: true
    uid:
      grammar: uid
      optional: true
    credential:                          # its ID in the ledger, so that it can be evicted alone
      grammar: id
      optional: true
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.6 Session; §13.9 Session .in, .out"

session-serve:
  account: space
  trust: single-purpose
  lifetime:
    class: standing
    default: 1h
    max: 24h
  params:
    endpoint: endpoint
    sessionId: id
    epoch: epoch
    owner:                               # owner, actor, uid: the holder; an eviction finds it only if owner and actor are given
      grammar: owner
      optional: true
    actor:
      grammar: actor
      optional: true
    uid:
      grammar: uid
      optional: true
    credential:                          # its ID in the ledger, so that it can be evicted alone
      grammar: id
      optional: true
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.6 Session; §13.9 Session .in, .out"

run-driver:                              # one takeover of one run
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    runId: runId
    takeoverId: takeoverId
    owner: {optional: owner}             # owner, actor, uid, credential: the holder, by which an eviction finds the connection
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§14.6"

run-purger:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  cite: "§14.4 Retirement"
