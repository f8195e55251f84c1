# The plane's own logins for keeping CHAT, DM and TASK within their bounds (cotalctl explain cotal/storage). The specification has neither.

storage-keeper:                          # learns who has stored how much
  account: space
  trust: single-purpose
  lifetime: 24h
  cite: "§8 Backing streams (fixed here)"
  rows:
    - id: KEEPER-WATCH
      each: ["[chat, inst, svc] as plane"]
      subscribe: "{P}.{plane}.>"
      class: mediated
      residuals: [GOD-VIEW]
      cite: "§8 Backing streams (fixed here)"

    - id: KEEPER-SCAN                    # each scan has a consumer with a new name, which no subject can pin
      each: ["[CHAT, DM] as s", "[CREATE, INFO, 'MSG.NEXT', DELETE] as verb"]
      api: "CONSUMER.{verb}.{s.name}.>"
      class: mediated
      residuals: [FOREIGN-CONSUMER, GOD-VIEW, EXHAUST, META, REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API]
      cite: "§8 Backing streams (fixed here)"

    - id: KEEPER-USAGE
      api: INFO
      class: mediated
      residuals: [META, REDIRECT-API]
      cite: "§8 Backing streams (fixed here)"

storage-notifier:                        # tells senders and recipients what the plane had to drop
  account: space
  trust: single-purpose
  lifetime:
    class: one-shot
    default: 5m
  params:
    owner: [local]
    actor: [plane]
  derive:
    principal: "{owner}.{actor}"
  tags: [owner, actor, principal]
  cite: "§8 Backing streams (fixed here)"
  rows:
    - id: KEEPER-NOTICE
      publish: "{P}.inst.*.*.{owner}.{actor}"
      class: direct
      residuals: [EXHAUST, REDIRECT-ACK, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
      cite: "§8 Backing streams (fixed here)"
