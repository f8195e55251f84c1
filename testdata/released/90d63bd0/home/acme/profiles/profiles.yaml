# yaml-language-server: $schema=../contract.schema.json
# Who holds your rows. "space" is a parameter of every profile; connId keys the inbox that the base gives to every profile.

builder:
  account: space
  trust: single-purpose
  lifetime: {class: standing, default: 24h}
  params:
    buildId: buildId
    connId: {grammar: connId, default: user-key}
  tags: [buildId]
  cite: "§2 Logs"

build-reader:
  account: space
  trust: untrusted
  lifetime: {class: one-shot, default: 5m}
  params:
    buildId: buildId
    connId: {grammar: connId, default: user-key}
  tags: [buildId]
  cite: "§2 Logs"
