# Holders in the broker's system account. Its signing seed is not kept: 30 days, then a system-account rotation (App. B).

membership-observer:                     # the broker's view of the connections of one account
  account: system
  trust: system
  lifetime: 720h
  params:
    account:                             # public key of the space's account
      grammar: accountKey
      optional: true
  cite: "App. B Scoped host profiles"

connection-evictor:
  account: system
  trust: system
  lifetime: 720h
  cite: "App. B evictPrincipal"

doctor:
  account: system
  trust: system
  lifetime: 720h
  cite: "§13.12 operator assertion (fixed here)"

# Ours: a space is an account (§9), and an account reaches a running broker as a JWT pushed into its resolver. The holder
# carries JWTs that somebody else signed.
claims-pusher:
  account: system
  trust: system
  lifetime: 720h
  cite: "§9 Account = space (fixed here)"
