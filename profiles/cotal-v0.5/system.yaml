# Profiles in the system account. Its signing seed is not kept, so after 30 days the system account is rotated (App. B).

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

# Not in the specification. A space is an account (§9), which reaches a running broker as a JWT pushed into its resolver. This profile
# pushes JWTs that are already signed.
claims-pusher:
  account: system
  trust: system
  lifetime: 720h
  cite: "§9 Account = space (fixed here)"
