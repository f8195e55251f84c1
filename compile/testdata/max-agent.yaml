# The maximum-capability agent (specification §13.9 Caller grants): every identity token as long as its grammar admits, reads mediated, a
# channel to read that fills a subject to its 1,024 bytes and one to post to that fills the gate, three endpoints held whole of twelve commands
# each, in both target modes, on every rail and as submissions whose goals it follows.
# Its space is 32 bytes long: --space $(printf 's%.0s' {1..32}).
owner: u_aaaaaaaaaaaaaaaaaaaaaaaaaa
actor: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
uid: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
connId: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
reads: mediated
allowSubscribe: [cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc]
allowPublish: [cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc]
capabilities:
  - endpoint: com.aaaaaaaaaaaaaaaaaaaaaaaaaaaaa.bbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
    whole: true
    registered: [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx, command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx, command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx, command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
    targets: [{self: {}}, {owner: {}}]
    commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
  - endpoint: com.ccccccccccccccccccccccccccccc.dddddddddddddddddddddddddddddd
    whole: true
    registered: [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx, command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx, command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx, command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
    targets: [{self: {}}, {owner: {}}]
    commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
  - endpoint: com.eeeeeeeeeeeeeeeeeeeeeeeeeeeee.ffffffffffffffffffffffffffffff
    whole: true
    registered: [command-00-xxxxxxxxxxxxxxxxxxxxx, command-01-xxxxxxxxxxxxxxxxxxxxx, command-02-xxxxxxxxxxxxxxxxxxxxx, command-03-xxxxxxxxxxxxxxxxxxxxx, command-04-xxxxxxxxxxxxxxxxxxxxx, command-05-xxxxxxxxxxxxxxxxxxxxx, command-06-xxxxxxxxxxxxxxxxxxxxx, command-07-xxxxxxxxxxxxxxxxxxxxx, command-08-xxxxxxxxxxxxxxxxxxxxx, command-09-xxxxxxxxxxxxxxxxxxxxx, command-10-xxxxxxxxxxxxxxxxxxxxx, cancel]
    targets: [{self: {}}, {owner: {}}]
    commands:
      - {name: command-00-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-01-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-02-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-03-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-04-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-05-xxxxxxxxxxxxxxxxxxxxx, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
      - {name: command-06-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-07-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-08-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-09-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: command-10-xxxxxxxxxxxxxxxxxxxxx, class: journal, action: true}
      - {name: cancel, class: ephemeral, rails: [one, all, inst], instance: cccccccccccccccccccccccccccccccc}
