epoch: "2026-01-01"
credentials:
  - {name: buyer, profile: buyer, params: {user: ann}}
