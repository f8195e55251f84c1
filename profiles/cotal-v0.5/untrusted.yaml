# Profiles for people and programs outside the host. Only the broker's permissions confine them. Every profile takes connId, which keys its
# reply inbox and nothing else (§2). owner, actor and uid identify the holder: an eviction finds a connection only if owner and actor are
# given. credential is the credential's ID in the ledger, by which it can be evicted alone.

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
    subscribe:                           # channels joined at boot (§9); no row uses it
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
    readers:                             # durables that the read mediator binds for it; provisioning creates them, and no row uses them
      list: reader
      optional: true
    credential:
      grammar: id
      optional: true
  derive:
    cT: "{owner}.{actor}.{uid}"          # the caller, as every request and reply subject pins it (§13.2)
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]   # a connection sweep attributes the connection by these (§13.1)
  cite: "App. B Agent"

observer:
  account: space
  trust: untrusted
  lifetime:
    class: standing
    default: 24h
    max: 720h
  params:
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
  cite: "App. B Observer"

admin:
  account: space
  trust: untrusted                       # §13.9 lists it as untrusted; it only reads
  lifetime:
    class: standing
    default: 24h
    max: 720h
  params:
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

probe:                                   # only connects
  account: space
  trust: untrusted
  lifetime:
    class: one-shot
    default: 60s
  cite: "App. B Scoped host profiles"

redeemed:                                # minted when a capability handle is redeemed (§13.6): its grants and their reply rail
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
    reads:                               # record subtrees, confined like a capability's; no row uses them, as the read mediator answers
      list:
        pattern: records
        within: "kinds where readable"
        never: "kinds where never-deleted"
        own: [owner, actor, uid]
      optional: true
    credential:
      grammar: id
      optional: true
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.6 Capability handle, Conferral"
