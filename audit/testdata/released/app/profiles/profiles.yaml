worker:
  account: main
  trust: untrusted
  lifetime: {class: standing, default: 24h}
  params: {user: user, connId: {grammar: connId, default: user-key}}
  tags: [user]
writer:
  account: main
  trust: single-purpose
  lifetime: {class: standing, default: 72h}
  params: {connId: {grammar: connId, default: user-key}}
scanner:
  account: main
  trust: sealed
  lifetime: {class: none}
  params: {connId: {grammar: connId, default: user-key}}
rare:
  account: main
  trust: single-purpose
  lifetime: {class: standing, default: 24h}
  params: {a: user, b: {list: user}, connId: {grammar: connId, default: user-key}}
