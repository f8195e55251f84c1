# The sealed scanners (§13.13). A process mints one for its own use, and minting refuses to write it to a file. They are the only
# credentials without an expiry (Choice 11): they end with the process.

auth-scanner:
  account: authority
  trust: sealed
  lifetime:
    class: none
  cite: "§13.9 Auth-ledger enumeration; §13.13"

records-scanner:
  account: authority
  trust: sealed
  lifetime:
    class: none
  cite: "§13.9 Obligation enumeration; §13.13"
