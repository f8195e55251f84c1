# The profiles of the control surface: they serve an endpoint, decide or record for it, or read for its callers (§13.9). Each has the rows
# of one transition. {endpoint} is always one token. The optional owner, actor, uid and credential are explained in untrusted.yaml.

# ---- one endpoint ----
endpoint-serve:                          # one instance, in one process epoch
  account: space
  trust: single-purpose
  lifetime: 24h
  gate: 16384                            # §13.9: the maximum-command serve credential is one of the fixtures
  params:
    owner:                               # a connection sweep attributes the connection to owner and actor (§13.1 epgate principal)
      grammar: owner
      default: local
    actor:                               # a principal of its own, unless the registration recorded another
      grammar: actor
      from: instance
    endpoint:
      grammar: endpoint
      also: name                         # the key that a serve file uses for it
    instance: instance
    epoch: epoch
    commands:                            # the registered commands; describe is implicit, as are cancel and resume with an action, and lease and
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
    credential:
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
    pools:                               # for a virtual endpoint: the pools whose occupancy an admission counts (§13.6)
      list: pool
      optional: true
    owner: {optional: owner}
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Result facts, Claim / action / checkpoint commits"

goal-writer:                             # commit and bind, for an endpoint that accepts actions itself
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.8; §13.9 Acceptance obligation"

activator:                               # watches one pool's occupancy; starting an instance needs no broker grant
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    pool: pool
    owner: {optional: owner}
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Governance head"

run-records:                             # the standing half of a run driver (Choice 14)
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    endpoint: endpoint
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§14.6; §13.9 Writer table"

# ---- one per space ----
contract-publisher:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner: {optional: owner}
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Timer request consume"

# Instances write exactly the split and readable kinds through their ingress rail: svc, goal, cp, and those that an overlay adds.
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Record writer consume"

# Reads for callers and answers on their reply rails. It receives their requests through a separate serve credential of the same endpoint,
# instance and epoch, so this profile needs no ingress.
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
      unique: uid                        # §13.1: one entry per lifecycle, as the event and record durables are named by uid alone
      optional: true
    owner: {optional: owner}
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
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.9 Mediated reads; §13.12 records"

# ---- one lifecycle, session, run ----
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
    epoch: epoch                         # the serving instance's epoch
    owner:
      grammar: owner
      optional: true
    actor:
      grammar: actor
      optional: true
    uid:
      grammar: uid
      optional: true
    credential:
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
    owner:
      grammar: owner
      optional: true
    actor:
      grammar: actor
      optional: true
    uid:
      grammar: uid
      optional: true
    credential:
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
    owner: {optional: owner}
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
