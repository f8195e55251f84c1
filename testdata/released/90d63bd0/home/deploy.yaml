name: com.acme.deploy
instance: a1a1a1a1a1a1a1a1a1a1a1a1a1
epoch: "7"
commands:
  - {name: status, class: ephemeral, rails: [one, all, inst], targets: [untargeted]}
  - {name: start, class: journal, action: true, targets: [self, owner, child]}
  - {name: pause, class: ephemeral, targets: [self, owner, ledger, handle]}
pools: [builds]
timers: true
