emitter:                          # an agent or its adapter: publishes in its own sessions, and hears the commands for them
  lifetime: {class: standing, default: 24h, max: 30d}
  params:
    party: party
    emits: {list: emit}
  tags: [party]
  cite: "§8.2"

consumer:                         # a dashboard, notifier or bridge: reads, and publishes no event
  lifetime: {class: standing, default: 24h, max: 30d}
  params:
    party: party
    views: {list: see}
  tags: [party]
  cite: "§8.2"

controller:                       # a consumer that sends commands; with emits it is an emitter too
  lifetime: {class: standing, default: 8h, max: 24h}
  params:
    party: party
    emits: {list: emit, optional: true}
    views: {list: see}
    commands: {list: command}
  tags: [party]
  cite: "AEP-0004 §4"

relay:                            # an instance of cotalctl aep serve; it has one credential in each account
  trust: single-purpose
  lifetime: {class: standing, default: 24h, max: 30d}
  cite: "§5"

login-reader:                     # checks the rows that a logins file requires
  account: ledger
  trust: single-purpose
  cite: "§8.1"

login-writer:                     # admits and revokes logins
  account: ledger
  trust: single-purpose
  cite: "§8.1"

login-admin:                      # lists and drops connections for cotalctl login
  account: system
  cite: "§8.1"
