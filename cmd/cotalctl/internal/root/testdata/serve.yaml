# An endpoint of three commands and one pool: what the kill tests provision.
name: com.acme.deploy
instance: a1a1a1a1a1a1a1a1a1a1a1a1a1
epoch: "7"
commands:
  - {name: start, class: journal, action: true}
  - {name: status, class: ephemeral}
  - {name: rollback, class: journal}
pools: [builds]
timers: true
