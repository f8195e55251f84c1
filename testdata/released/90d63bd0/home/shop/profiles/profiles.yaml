# yaml-language-server: $schema=../contract.schema.json
# Who holds rows. "space" is a parameter of every profile.

writer:
  account: main
  trust: untrusted
  lifetime: {class: standing, default: 24h}
  params:
    user: user
    topics: {list: topic}
    connId: {grammar: connId, default: user-key}

reader:
  account: main
  trust: untrusted
  lifetime: {class: standing, default: 24h}
  params:
    user: user
    connId: {grammar: connId, default: user-key}

clerk:
  account: main
  trust: single-purpose
  lifetime: {class: standing, default: 12h, max: 7d}
  params:
    shift: {enum: [day, night], default: day}
    connId: {grammar: connId, default: user-key}

# The rest is cotalctl's own: it holds no more than these rows either.

provisioner:
  account: main
  trust: provisioning
  lifetime: {class: one-shot, default: 5m}
  params:
    user: {grammar: user, optional: true}
    connId: {grammar: connId, default: user-key}

pusher:                           # of the broker's system account; minted once, with the directory
  account: system
  trust: system
  lifetime: {class: standing, default: 720h}
  params:
    connId: {grammar: connId, default: user-key}

doctor:
  account: system
  trust: system
  lifetime: {class: standing, default: 720h}
  params:
    connId: {grammar: connId, default: user-key}
