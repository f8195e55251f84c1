# A contract without the base: it states its own inbox, duties and residuals.

contract: longhand

document:                         # the specification that this contract implements
  title: Describe your protocol here
  version: "0.1"                  # quoted: 0.1 would be a number
  date: "2026-01-31"

subjects:
  P: "longhand_{space}"      # {P} in a template; {space} is the name of the space

broker:
  floor: "2.12"                   # the oldest nats-server that this contract may run on
  hardened: "2.15.3"              # the version that it was judged on
  max_control_line: 65536         # bytes; a CONNECT line carries the whole user JWT

topologies:                       # which account of a space each resource and profile stands in
  single:
    default: true
    accounts: [main]
    place: {"*": main}

grammars:                         # the shape of every token that a caller may choose
  space: {token: "[a-z0-9-]{1,32}"}
  user: {token: "[a-z0-9]{1,32}", hint: "lower-case letters and digits"}
  topic:
    dotted: "[a-z0-9-]+"          # several tokens
    max: 64
    wildcards: {star: inner-only, tail: true}
  connId: {token: "[A-Za-z0-9_-]{22,64}"}

roles:                            # what cotalctl itself does for a space, and the profile that it does it as
  provision: provisioner
  push-claims: pusher             # tells a broker elsewhere about a new account
  doctor: doctor

residuals:                        # what a compromised holder of a row can still do
  REDIRECT-ACK:
    who: a publisher on a subject that a stream captures
    can: place the stream's acknowledgement on any subject of its account
    bound: one account; readers check every stored row
    deputy: [ack]                 # the class of bytes that the server can be made to place; see cotalctl explain audit#contracts, "Confused deputy"
    cite: "§1"
  REDIRECT-API:
    who: a holder of any JetStream API request
    can: place the JSON of the answer on any subject of its account
    bound: one account; readers check every stored row
    deputy: [api]
    cite: "§1"
  REDIRECT-CONSUMER:
    who: a holder of a consumer
    can: have its messages and status answers delivered to any subject of its account
    bound: one account; messages keep their own subject
    deputy: [status, stored]
    cite: "§1"
  REDIRECT-GET:
    who: a reader of a key whose bucket answers direct gets
    can: place the stored value, headers and all, on any subject of its account
    bound: what the key holds; readers check every stored row
    deputy: [payload]
    cite: "§1"
  STREAM-BODY:
    who: whoever creates or updates a stream
    can: give it any configuration, a source or a republish among them
    bound: minutes
    deputy: [config]
    cite: "§1"
  REDIRECT-SYS:
    who: a holder of a system request
    can: place the answer on any subject of the system account
    bound: nothing is stored there
    deputy: [system]
    cite: "§1"
  PROVISIONING:
    who: provisioner
    can: give the space's streams and buckets any configuration, and read what they hold
    bound: the credential's lifetime of minutes; the streams and buckets named here
    covers: [A017, A018, A021]    # findings of the audit that this declares: they become notes
    cite: "§2 Events"
