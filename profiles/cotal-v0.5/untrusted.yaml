# Profiles that people and programs outside the host hold. Nothing they send is believed: what they may do is what the broker
# lets them do. Every profile takes connId, which keys its reply inbox and nothing else (§2).

agent:
  account: space
  trust: untrusted
  lifetime:
    class: standing
    default: 24h
    max: 720h
  gate: 16384                            # §13.9: bytes of the encoded user JWT
  params:
    owner: owner
    actor: actor
    uid: uid
    role:
      grammar: role
      optional: true
    subscribe:                           # channels joined at boot (§9); no row reads it
      list: channel
      optional: true
      within: allowSubscribe             # §9: MUST be a subset
    allowSubscribe:                      # read ACL (§9: default = subscribe)
      list: channel
      optional: true
      default: subscribe
    allowPublish:                        # post ACL; none unless given
      list: channel
      optional: true
    reads:                               # direct: Appendix B as written; mediated: no JetStream read at all (§9, §13.9)
      enum: [direct, mediated]
      default: direct
    capabilities:
      list: capability
      optional: true
    readers:                             # durables that the read mediator binds for it: provisioning makes them, no row reads them
      list: reader
      optional: true
    credential:                          # its ID in the ledger, so that it can be evicted alone
      grammar: id
      optional: true
  derive:
    cT: "{owner}.{actor}.{uid}"          # the caller, as every request and reply subject pins it (§13.2)
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]   # whom a connection sweep attributes the connection to (§13.1)
  cite: "App. B Agent"

observer:
  account: space
  trust: untrusted
  lifetime:
    class: standing
    default: 24h
    max: 720h
  params:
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
  cite: "App. B Observer"

admin:
  account: space
  trust: untrusted                       # §13.9 counts it among the untrusted: it reads, and is told nothing else
  lifetime:
    class: standing
    default: 24h
    max: 720h
  params:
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
  cite: "App. B Admin"

operator:                                # a human's command line: send, direct message, presence, as oneself
  account: space
  trust: untrusted
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    allowPublish:
      list: channel
      optional: true
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "App. B Scoped host profiles"

probe:                                   # connects, and that is all
  account: space
  trust: untrusted
  lifetime:
    class: one-shot
    default: 60s
  cite: "App. B Scoped host profiles"

redeemed:                                # what the redemption of a capability handle mints (§13.6): its grants, and the rail of their replies
  account: space
  trust: untrusted
  lifetime:
    class: one-shot                      # short-lived, and no longer than the handle
    default: 5m
    max: 1h
  gate: 16384
  params:
    owner: owner                         # owner, actor, uid: the handle's holder, who alone may redeem it
    actor: actor
    uid: uid
    capabilities:
      list: conferred
      optional: true
    reads:                               # record subtrees, confined as a capability's; the read mediator answers, so no row reads them
      list:
        pattern: records
        within: "kinds where readable"
        never: "kinds where never-deleted"
        own: [owner, actor, uid]
      optional: true
    credential:                          # its ID in the ledger, so that it can be evicted alone
      grammar: id
      optional: true
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.6 Capability handle, Conferral"
