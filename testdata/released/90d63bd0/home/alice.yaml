# alice.yaml: agent
owner: local                              # who answers for the agent: local, or u_ and 26 of a-z 2-7
actor: alice
uid: aaaaaaaaaaaaaaaaaaaaaaaaaa           # of one lifecycle, never used again
role: reviewer                            # optional: takes part in the role's anycast work
subscribe: [team.backend]                 # joined at boot: lies within allowSubscribe, which is the same where it is not given
allowSubscribe: ["team.>"]                # channels that it may read
allowPublish: [team.backend]              # channels that it may post to; none where it is not given
reads: direct                             # or mediated: no JetStream read of its own at all

capabilities:
  - endpoint: com.acme.deploy             # in subjects com_acme_deploy
    commands:                             # a name once in the list
      - name: status
        class: ephemeral                  # a request: it needs a rail and a target
        rails: [one, all]                 # to any one instance, to all of them
        targets:                          # whom it may name, each a subject of its own
          - none                          # a command that has no target
          - self                          # the agent itself
          - owner                         # whatever is of its own owner
          - child                         # what it spawned, below its own owner
          - any                           # anybody: for operators alone
          - ledger: {tOwner: local}       # one owner's ledger
          - handle: {tOwner: local, tActor: bob, tUid: bbbbbbbbbbbbbbbbbbbbbbbbbb}    # exactly this lifecycle
      - name: restart
        class: ephemeral
        rails: [inst]                     # to one instance by name
        instance: a1a1a1a1a1a1a1a1a1a1a1a1a1    # required by inst
        targets: [self]
      - name: start
        class: journal                    # a submission: no rails
        action: true                      # journal alone; the agent hears its own goals of this endpoint
        targets: [self]
    events: ["deploys.>"]                 # below ev: live events of the endpoint's clusters
    pools: [builds]                       # names no subject, see below
    reads: [svc.com_acme_deploy.>]        # names no subject, see below

  - endpoint: com.acme.deploy             # the same command to a second instance, or other targets on another rail: one capability more
    commands:
      - {name: restart, class: ephemeral, rails: [inst], instance: b1b1b1b1b1b1b1b1b1b1b1b1b1, targets: [owner]}

readers:                                  # durables that the read mediator binds for alice; provisioning makes them
  - dec: {endpoint: com.acme.deploy}      # decisions on what she submitted
  - goal: {endpoint: com.acme.deploy}     # results of her goals
  - events: {endpoint: com.acme.deploy, gid: g1, n: "0", topic: "deploys.>"}    # event catch-up; gid and n tell durables apart
  - progress: {endpoint: com.acme.deploy, gid: g1, n: "1"}                       # catch-up on her own goals
  - record: {gid: g1, n: "2", subtree: svc.com_acme_deploy.>}                    # record reads, within one readable kind
