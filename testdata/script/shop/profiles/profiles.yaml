buyer:
  lifetime: 24h
  params:
    user: user
    role: {grammar: user, optional: true}
  tags: [user]
clerk:
  trust: single-purpose
  lifetime: 12h
