# An agent that may call two endpoints: every authorization mode on every rail, and an endpoint held whole.
owner: u_aaaaaaaaaaaaaaaaaaaaaaaaaa
actor: alice
uid: b2b2b2b2b2b2b2b2b2b2b2b2b2
connId: conn-0123456789abcdefgh
reads: mediated
capabilities:
  - endpoint: com.acme.deploy
    commands:
      - name: poke
        class: ephemeral
        rails: [one, all, inst]
        instance: a1a1a1a1a1a1a1a1a1a1a1a1a1
        targets:
          - none
          - self
          - owner
          - any
          - child
          - ledger: {tOwner: u_bbbbbbbbbbbbbbbbbbbbbbbbbb}
          - handle: {tOwner: u_cccccccccccccccccccccccccc, tActor: carol, tUid: c3c3c3c3c3c3c3c3c3c3c3c3c3}
      - name: start
        class: journal
        action: true
        targets:
          - none
          - self
          - owner
          - any
          - child
          - ledger: {tOwner: u_bbbbbbbbbbbbbbbbbbbbbbbbbb}
          - handle: {tOwner: u_cccccccccccccccccccccccccc, tActor: carol, tUid: c3c3c3c3c3c3c3c3c3c3c3c3c3}
      - {name: cancel, class: ephemeral, rails: [one, inst], instance: a1a1a1a1a1a1a1a1a1a1a1a1a1, targets: [self]}
    pools: [builds]
    events: [deploys.started]
    reads: [svc.com_acme_deploy.>]
  - endpoint: com.acme.store
    whole: true
    registered: [put, get, cancel]
    targets: [self, owner]
    commands:
      - {name: put, class: journal}
      - {name: get, class: ephemeral, rails: [one, all]}
      - {name: cancel, class: ephemeral, rails: [one]}
