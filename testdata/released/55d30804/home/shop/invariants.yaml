# Rules that the audit checks on every compiled credential.

- code: C001                      # token 2 of shop_<space>.events.<user>.<topic…>, counted from 0
  kind: identity-token
  family: "{P}.events.>"
  tokens: {2: user}
  profiles: [writer]
  severity: error
