# The duties of the former allow-all manager, one profile each (Appendix B "Scoped host profiles"). None is issued to an agent. In
# provisioner and deprovisioner, owner, actor and uid name the target; they are not tags, so that evicting the target spares these two.
# Elsewhere they identify the holder, as untrusted.yaml explains.

provisioner:
  account: space
  trust: provisioning
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner:                               # owner, actor, uid: the lifecycle whose durables it creates, if any
      grammar: owner
      optional: true
    actor:
      grammar: actor
      optional: true
    uid:
      grammar: uid
      optional: true
    role:
      grammar: role
      optional: true
    readers:                             # durables that the read mediator binds for that lifecycle (§13.9)
      list: reader
      optional: true
    endpoint:                            # endpoint, pools, instance: select the effects, pool and fire durables that it creates
      grammar: endpoint
      optional: true
    pools:
      list: pool
      optional: true
    instance:
      grammar: instance
      optional: true
  cite: "App. B provisioner; §13.9 Reader/pool/effects consumer provisioning"

deprovisioner:                           # pinned to one retired lifecycle: it cannot even name a successor's resources
  account: space
  trust: provisioning
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    uid: uid
    readers:
      list: reader
      optional: true
  cite: "App. B deprovisioner; §13.1 Cross-plane scoping"

supervisor:                              # serves the endpoint manager; calls the admin commands of delivery
  account: space
  trust: single-purpose
  lifetime: 24h
  params:
    owner:
      grammar: owner
      default: local
    actor:
      grammar: actor
      default: manager
    uid: uid
    instance: instance
    epoch: epoch
    credential: {optional: id}
  derive:
    endpoint: manager                    # selects the serve rows that all endpoints share
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "App. B supervisor"

delivery:                                # serves the endpoint delivery: fan-out, trusted reader, membership
  account: space
  trust: single-purpose
  lifetime: 24h
  params:
    owner:                               # a connection sweep attributes the connection to owner and actor (§13.1); no row uses them
      grammar: owner
      default: local
    actor:
      grammar: actor
      default: delivery
    instance: instance
    epoch: epoch
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    endpoint: delivery                   # selects the serve rows that all endpoints share
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "App. B delivery"

evictor:                                 # serves the commands of delivery that need the system credentials
  account: space
  trust: single-purpose
  lifetime:
    class: standing
    default: 24h
    max: 720h                            # the same as the system credentials that its process holds
  params:
    instance: instance
    epoch: epoch
  cite: "App. B evictPrincipal; §13.13 (fixed here)"

membership-rw:
  account: space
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
  cite: "App. B membership-rw"

purger:
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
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
  cite: "App. B Scoped host profiles"

teardown:
  account: space
  trust: provisioning
  lifetime:
    class: one-shot
    default: 5m
  cite: "App. B Scoped host profiles"

channel-writer:
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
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
  cite: "App. B Scoped host profiles"

control-caller-privileged:               # spawns agents; reaches no other agent
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    uid: uid
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal]
  cite: "App. B Scoped host profiles"

control-caller-admin:                    # acts on agents of every owner
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    uid: uid
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal]
  cite: "App. B Scoped host profiles"

deployer:                                # spawns agents, and removes those of its own owner
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: owner
    actor: actor
    uid: uid
  derive:
    cT: "{owner}.{actor}.{uid}"
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal]
  cite: "App. B Scoped host profiles"

inspector:                               # gives the doctor the facts that only the space's own account can see
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: {optional: owner}
    actor: {optional: actor}
    uid: {optional: uid}
    credential: {optional: id}
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, uid, principal, credential]
  cite: "§13.12 operator assertion (fixed here)"

replica-scaler:                          # raises the replica count of stores that take no other update (design/keys#replicas)
  account: space
  trust: provisioning
  lifetime:
    class: one-shot
    default: 60s
    max: 60s
  cite: "§13.12 Retention floor (fixed here)"

schedule-probe:                          # sets one schedule in the timers' account and waits for it to fire
  account: authority
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 60s
  cite: "§13.12 operator assertion, timer scheduling (fixed here)"
