# The trusted auth path, the profiles that retire a lifecycle (§13.1, §13.9, §13.13), and the two users of an auth callout (§10).

auth:
  account: authority
  trust: single-purpose
  lifetime: 24h
  params:
    owner:
      grammar: owner
      default: local
    actor:
      grammar: actor
      default: auth
    uid: uid
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal]
  cite: "§13.9 Session ledger, Credential ledger"

auth-reader:                             # reads the rows that must hold at a login
  account: authority
  trust: single-purpose
  lifetime: 24h
  cite: "§10 Auth callout; §13.1 (fixed here)"

auth-barrier:                            # the sole writer of the plane claim
  account: authority
  trust: single-purpose
  lifetime: 24h
  cite: "§13.13; §13.9 Credential ledger"

auth-listener:                           # the auth service's endpoint rail: it relays requests and replies, and executes nothing
  account: space
  trust: single-purpose
  lifetime: 24h
  params:
    instance: instance
    epoch: epoch
  tags: [instance]
  cite: "§13.9 Auth endpoint rail"

retirement-requester:                    # one request, about one incarnation
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner                         # owner, actor, uid: the manager that asks
    actor: actor
    uid: uid
    tOwner: owner
    tActor: actor
    tUid: uid
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal]
  cite: "§13.9 Retirement requester"

# ---- principals of one retirement operation, which mints them and evicts them before its frontiers close ----
# owner and actor are local and ep…_<opId-hash>; the barrier's sweep finds the connection by them.
retirement-cleaner:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:
      grammar: owner
      default: local
    actor: actor
    endpoint: endpoint
    pools:                               # the operation's discovered inventory, never a hint
      list: pool
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§13.9 Terminal pool cleanup; §13.1"

retirement-executor:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:
      grammar: owner
      default: local
    actor: actor
    endpoint: endpoint
    pools:
      list: pool
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§13.9 Retirement settlement"

drain-applier:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:
      grammar: owner
      default: local
    actor: actor
    commit:
      record: commit-key
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§13.9 Drain commit applier"

drain-reconciler:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:
      grammar: owner
      default: local
    actor: actor
    endpoint: endpoint
    pool: pool
    cOwner: owner
    cActor: actor
    cUid: uid
    id: id
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§13.9 Drain route reconciler"

drain-canceller:
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:
      grammar: owner
      default: local
    actor: actor
    endpoint: endpoint
    completion:
      record: completion
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§13.9 Drain effects canceller"

# ---- auth callout ----
# Both need their own account, because the callout receives every connection of its account that is not listed by key. The topology split
# has one. In single they are in the space's account, where they are useless.
callout:
  account: callout
  trust: single-purpose
  lifetime: 24h
  cite: "§10 Auth callout"

sentinel:                                # only admits a connection to the callout: no publish, no subscribe, no inbox
  account: callout
  trust: untrusted
  lifetime:
    class: standing
    default: 24h
    max: 720h
  cite: "§10 Auth callout"
