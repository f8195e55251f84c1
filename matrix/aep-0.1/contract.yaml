# The Agent Event Protocol 0.1 on NATS. One message holds one event, byte for byte as it was sent.
#
#   aep.<space>.ev.<level>.<owner>.<by>.<session>.<type…>      an event; its capture gives the level: meta, redacted or full
#   aep.<space>.ev.<level>-cut.<owner>.<by>.<session>.<type…>  a copy of a redacted or full event, cut to metadata by a relay
#   aep.<space>.claim.<party>.<link>                           the sessions that a connection claims; not stored
#   aep.<space>.who                                            asks everybody to repeat their claims; not stored
#   aep.<space>.first.<key>                                    the first value given for a key; in the account ledger
#
# A party is the name of a login. <owner> is the party whose session it is, <by> the party that published.
# They differ only for commands and attention.routed. A cite without a document refers to AEP-0003.

contract: aep-0.1
document: {title: Agent Event Protocol, version: "0.1", date: "2026-08-13"}

base: [connection-id, duties, residuals]
accounts: [main, ledger]

origin: {built-in: aep-0.1, release: "1.1.0"}   # keep this in a copy: the audit compares the copy with the built-in contract

processes:                        # cotalctl aep serve needs every row of these profiles
  relay: {profiles: [login-reader, relay]}

subjects: {P: "aep.{space}"}

grammars:
  space: {token: "[a-z0-9][a-z0-9_-]{0,31}", hint: "1 to 32 of a-z 0-9 _ -, beginning with a letter or digit"}
  party: {token: "[a-z0-9][a-z0-9_-]{0,47}", hint: "1 to 48 of a-z 0-9 _ -, beginning with a letter or digit"}
  view: {token: "[a-z0-9]{1,16}", hint: "1 to 16 of a-z 0-9"}
  vendor: {token: "[a-z0-9_-]{1,32}", hint: "the second part of a type such as x.acme.control.restart"}
  session:
    token: "=|=[a-z2-7]{26}|[A-Za-z0-9][A-Za-z0-9_-]{0,63}"
    hint: "a session id of letters, digits, _ and -; for any other id, the token that its subjects have"
  types:
    dotted: "[a-z0-9_-]+"
    max: 128
    wildcards: {tail: true}
    hint: "one type such as tool.denied, a prefix such as attention.>, or > for all"

records:
  emit:                           # what a party may publish in its own sessions: these types, up to this capture
    capture: {enum: [metadata, redacted, full, none], default: metadata}
    types: {grammar: types, default: ">"}
  see:                            # what a party may read; omit party or session to allow all
    name: {grammar: view, default: all}
    capture: {enum: [metadata, redacted, full, none], default: metadata}
    party: {optional: party}
    session: {optional: session}
    types: {grammar: types, default: ">"}
    history: {bool: false}
  command:                        # whom a party may command; omit party to allow all
    party: {optional: party}
    verbs: {list: verb}
  verb:
    one-of: {respond: {}, cancel: {}, pause: {}, resume: {}, routed: {}, rules: {}, vendor: {name: vendor}, any: {}}

variants:
  verb:                           # the event type that a verb allows; the verbs rules and any have further rows
    respond: [control, attention, respond]
    cancel: [control, cancel]
    pause: [control, pause]
    resume: [control, resume]
    routed: [attention, routed]
    rules: [x, cotalctl, control, rule, add]
    vendor: [x, "{name}", control, ">"]
    any: [x, "*", control, ">"]

residuals:
  HISTORY-REPEATS:
    who: a reader with history
    can: have what it may read, commands too, stored again under its own subject, and so push old events out of a full stream
    bound: unchanged copies, which readers and targets drop by (source, id) for as long as they remember it
    deputy: [stored]
    cite: "§7"
  RELAY-READS:
    who: a relay
    can: read every event uncut, list all subjects, and use, change or delete any consumer of the events
    bound: relays only; whoever cuts events must be trusted with their content
    covers: [A016, A017, A018]
    cite: "§5; §6.4"
  LEDGER-READS:
    who: a relay, or whoever reads or writes the rows of logins
    can: read all of the one store of the ledger that it uses
    bound: trusted services only; the ledger holds no secret and no content of an event
    covers: [A017, A018]
    cite: "§8.1; §8.2"
