# Cotal Wire Specification v0.3 of 2026-07-07, the contract before the hard cut (§13.11 of v0.5): one id, the connection's nkey, is the
# sender in every subject; commands ride the ctl rail; the manager may do everything. Clauses are those of v0.3. "(fixed here)" marks
# what the text leaves to the implementation. docs/cotal-v0.3.md says how lost placeholders were restored.
#
#   cotal.<space>.chat.<id>.<channel…>     stored in CHAT       cotal.<space>.svc.<role>.<id>       stored in TASK
#   cotal.<space>.inst.<to>.<id>           stored in DM         cotal.<space>.ctl.<service>.<id>    request and reply, not stored

contract: cotal-v0.3

document: {title: Cotal Wire Specification, version: "0.3", date: "2026-07-07"}

subjects:
  P: "cotal.{space}"              # §3: every wire subject is rooted here

broker: {floor: "2.12", hardened: "2.15.3", max_control_line: 65536}    # the text states none; these are of the contract after the cut

topologies:
  single: {default: true, accounts: [space], place: {"*": space}}       # §9: a space is one account

grammars:
  space: {token: "[A-Za-z0-9_-]{1,32}", hint: "1 to 32 of A-Z a-z 0-9 _ -"}
  id:                             # §2: an Ed25519 nkey of a user, in base32
    token: "U[A-Z2-7]{55}"
    hint: "the public key of the user: U and 55 of A-Z 2-7"
  role: {token: "[A-Za-z0-9_-]{1,64}", hint: "1 to 64 of A-Z a-z 0-9 _ -"}
  channel:                        # §3 Channel tokens
    dotted: "[A-Za-z0-9_-]+"
    wildcards: {star: inner-only, tail: true}      # §3 admits a final '*' too, which admits '>' at the broker
    hint: "segments of A-Z a-z 0-9 _ - joined by '.'; '>' may end it; '*' may stand anywhere but last"

roles: {provision: manager, teardown: manager, inspect: manager, push-claims: claims-pusher, doctor: doctor}

settings:
  deployment:                     # §7: written when the space is made
    default: local
    values: {local: {deliveryDefault: durable}, public: {deliveryDefault: live}}
    cite: "§7"

lifecycles:
  principal:                      # one id: what the manager makes before the agent connects
    profile: agent
    by: manager
    removed-by: manager
    cite: "§8 Durable consumers; §9 item 3"
    durables:
      - {consumer: dmD}
      - {consumer: bstopD}
      - {consumer: svcD, when: {role: present}, keep: true}     # the role's, not the holder's

residuals:
  REDIRECT-ACK:
    who: a publisher on a subject that a stream captures
    can: "have the acknowledgement placed on any subject of the account: over a row of presence, or among the direct messages of another"
    bound: "the bytes of an acknowledgement; one account"
    deputy: [ack]
    cite: "§9"
  REDIRECT-STATUS:
    who: a holder of a bind on a consumer
    can: "have status answers, and the messages again, placed on any subject of the account"
    bound: "messages keep their own subject; one account"
    deputy: [status, stored]
    cite: "§9"
  REDIRECT-STORED:
    who: a holder of a consumer create
    can: "make the consumer push, and outlive the credential"
    bound: "what the filter admits, under its own subject"
    deputy: [stored]
    cite: "§9"
  REDIRECT-API:
    who: a holder of any JetStream request
    can: "have the JSON of the answer placed on any subject of the account"
    bound: "the answer's own JSON; one account"
    deputy: [api]
    cite: "§9"
  META:
    who: a holder of INFO requests
    can: "list subject names, counts and consumers"
    bound: "metadata, never content"
    covers: [A018]
    cite: "§9 The read bound is on content"
  BODY-READ:
    who: a holder of STREAM.MSG.GET
    can: "read every row of the bucket"
    bound: "the channel registry, which is public"
    covers: [A017]
    cite: "App. B"
  WATCH-ANY:
    who: a holder of a consumer create with a free name and filter on a bucket
    can: "watch every row, and change or read through a consumer of that bucket that somebody else made"
    bound: "presence, channels and membership; no trusted consumer stands there"
    covers: [A014, A016]
    cite: "App. B"
  FOREIGN-CONSUMER:
    who: observer on CHAT, admin on CHAT and DM
    can: "create, change, drain, acknowledge or delete every consumer of the stream, those that the manager made included"
    bound: "the stream, all of which the credential reads by design"
    covers: [A014, A016]
    cite: "App. B Observer, Admin"
  GOD-VIEW:
    who: observer (chat) and admin (the whole space)
    can: "read the plaintext; admin hears control requests with their reply subjects too, and whatever is put below the space later"
    bound: "no application publish"
    cite: "App. B Admin; §9"
  ROLE-SHARED:
    who: a holder of a role
    can: "drain or acknowledge the anycast work of the whole role"
    bound: "one role"
    cite: "§8 Durable consumers"
  CONTROL-ANY:
    who: an agent
    can: "send any command to a control service"
    bound: "the service checks the sender, which the subject pins, and decides"
    cite: "§5 Control requests"
  ALLOW-ALL:
    who: manager
    can: "do everything in the account of the space"
    bound: "one account; never issued to an agent"
    deputy: [ack, api, status, stored, payload, snapshot, config, system]
    cite: "App. B Manager"
  REDIRECT-SYS:
    who: a holder of a system request
    can: "have the answer placed on any subject of the system account"
    bound: "nothing is stored there"
    deputy: [system]
    cite: "§9 (fixed here)"
