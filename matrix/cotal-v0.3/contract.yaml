# Cotal Wire Specification v0.3, the version before the hard cut (§13.11 of v0.5). The sender in every subject is the connection's nkey,
# commands use the ctl subjects, and the manager may do everything. Citations refer to v0.3; "(fixed here)" marks a choice that it
# leaves to the implementation. See cotalctl explain upgrade#cotal-v03.
#
#   cotal.<space>.chat.<id>.<channel…>     stored in CHAT       cotal.<space>.svc.<role>.<id>       stored in TASK
#   cotal.<space>.inst.<to>.<id>           stored in DM         cotal.<space>.ctl.<service>.<id>    request and reply, not stored

contract: cotal-v0.3

document: {title: Cotal Wire Specification, version: "0.3", date: "2026-07-07", superseded-by: cotal-v0.5}

origin: {built-in: cotal-v0.3, release: "1.1.0"}   # keep this in a copy: the audit compares the copy with the built-in contract

subjects:
  P: "cotal.{space}"              # §3: every wire subject is rooted here

broker: {floor: "2.12", hardened: "2.15.3", max_control_line: 65536}    # v0.3 states none; taken from cotal-v0.5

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
    wildcards: {star: inner-only, tail: true}      # §3 allows a final '*', but the broker would then accept '>' too
    hint: "segments of A-Z a-z 0-9 _ - joined by '.'; '>' may end it; '*' may stand anywhere but last"

roles: {provision: manager, teardown: manager, inspect: manager, push-claims: claims-pusher, doctor: doctor}

settings:
  deployment:                     # §7: written when the space is created
    default: local
    values: {local: {deliveryDefault: durable}, public: {deliveryDefault: live}}
    cite: "§7"

lifecycles:
  principal:                      # the durables that the manager creates before an agent connects
    profile: agent
    by: manager
    removed-by: manager
    cite: "§8 Durable consumers; §9 item 3"
    durables:
      - {consumer: dmD}
      - {consumer: bstopD}
      - {consumer: svcD, when: {role: present}, keep: true}     # shared by the role

residuals:
  REDIRECT-ACK:
    who: a publisher on a subject that a stream captures
    can: "make the broker send its acknowledgement to any subject of the account, such as another agent's presence key or direct messages"
    bound: "the bytes of an acknowledgement; one account"
    deputy: [ack]
    cite: "§9"
  REDIRECT-STATUS:
    who: a user that may pull from a consumer
    can: "make the broker send status replies and stored messages to any subject of the account"
    bound: "messages keep their own subject; one account"
    deputy: [status, stored]
    cite: "§9"
  REDIRECT-STORED:
    who: a user that may create a consumer
    can: "create a push consumer that keeps delivering after the credential expires"
    bound: "messages that match the filter; they keep their subject"
    deputy: [stored]
    cite: "§9"
  REDIRECT-API:
    who: a user that may send a JetStream request
    can: "make the broker send the reply to any subject of the account"
    bound: "the JSON of the reply; one account"
    deputy: [api]
    cite: "§9"
  META:
    who: a user that may send INFO requests
    can: "list subject names, counts and consumers"
    bound: "metadata, never content"
    covers: [A018]
    cite: "§9 The read bound is on content"
  BODY-READ:
    who: a user that may call STREAM.MSG.GET
    can: "read every key of the bucket"
    bound: "the channel registry, which is public"
    covers: [A017]
    cite: "App. B"
  WATCH-ANY:
    who: a user that may create any consumer on a bucket
    can: "watch every key, and change other users' consumers on that bucket"
    bound: "presence, channels and membership, which have no trusted consumer"
    covers: [A014, A016]
    cite: "App. B"
  FOREIGN-CONSUMER:
    who: observer on CHAT, admin on CHAT and DM
    can: "create, change, drain, acknowledge or delete every consumer of the stream, including the manager's"
    bound: "one stream, which the user may read anyway"
    covers: [A014, A016]
    cite: "App. B Observer, Admin"
  GOD-VIEW:
    who: observer (chat) and admin (the whole space)
    can: "read the plaintext; admin also receives control requests with their reply subjects, and subjects that later versions add"
    bound: "no application publish"
    probe: [receive]
    cite: "App. B Admin; §9"
  ROLE-SHARED:
    who: an agent with a role
    can: "drain or acknowledge the anycast work of the whole role"
    bound: "one role"
    probe: [consumer.next, consumer.ack]
    cite: "§8 Durable consumers"
  CONTROL-ANY:
    who: an agent
    can: "send any command to a control service"
    bound: "the subject names the sender, and the service must authorize it"
    probe: [deliver]
    cite: "§5 Control requests"
  ALLOW-ALL:
    who: manager
    can: "do everything in the account of the space"
    bound: "one account; never issued to an agent"
    deputy: [ack, api, status, stored, payload, snapshot, config, system]
    cite: "App. B Manager"
  REDIRECT-SYS:
    who: a user that may send a system request
    can: "make the broker send the reply to any subject of the system account"
    bound: "nothing is stored there"
    deputy: [system]
    cite: "§9 (fixed here)"
