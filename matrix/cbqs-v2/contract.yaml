# The Cowboy Queue System, version 2, on NATS. With P = cbqs.<space>:
#
#   P.log.<stream>.l.<lane>   a run of records of one lane                      stored, in the account store
#   P.log.<stream>.r.<4 hex>  the receipt that closes a batch                   stored, in the account store
#   P.state.<stream>          the journal of lanes, groups, leases and floor    stored, in the account store
#   P.writer                  which instance took over                          stored, in the account store
#   P.ping                    a standby asks whether the writer lives           not stored, in the account store
#
# Holders of a grant are in the account front, where nothing is stored. They reach the plug-in alone: see rows-subjects-front.yaml.

contract: cbqs-v2
document: {title: "CIP-39: Cowboy Queue System", version: "2", date: "2026-08-24"}

base: [connection-id, duties, residuals]
accounts: [front, store]

origin: {built-in: cbqs-v2, release: "1.1.0"}   # keep this in a copy: the audit compares the copy with the built-in contract

processes:                        # cotalctl cbqs serve needs every row of these profiles, except the unused ones
  provider: {profiles: [cotalctl-doctor, plugin], unused: [META-GET, META-INFO]}

subjects: {P: "cbqs.{space}"}

broker:
  max_payload: 2097152            # the largest payload of 1 MiB, with its frame

grammars:
  space: {token: "[a-z0-9][a-z0-9_-]{0,31}", hint: "1 to 32 of a-z 0-9 _ -, beginning with a letter or digit"}
  stream: {token: "[0-9a-f]{64}", hint: "the stream id in lower-case hex"}
  number: {token: "[0-9]{1,20}"}
  terms: {token: "[0-9a-z_-]+", max: 512, hint: "the rest of a grant, as cotalctl cbqs creds writes it"}
  holder: {token: "U[A-Z2-7]{55}", hint: "the holder key of the grant as a NATS user key"}

records:
  scope: {one-of: {any: {}, exact: {id: number}}}

variants:
  scope: {any: ["*"], exact: ["{id}"]}

residuals:
  PLUGIN-READS:
    who: the plug-in
    can: read all records and states of all streams, list their subjects, and purge them
    bound: the plug-in only; a provider can read and destroy what it stores, and its receipts prove the loss
    covers: [A017, A018, A021]
    cite: "§2"
  PLUGIN-BATCH:
    who: an instance of the plug-in
    can: join or abort the atomic batch of another instance
    bound: the plug-in only; a batch expects the last sequence of the log, so only one instance can commit
    covers: [A024]
    cite: "§10"
  PLUGIN-PINGS:
    who: an instance of the plug-in
    can: answer a ping in place of the writer, or send a false answer to another instance's request
    bound: the plug-in only; every instance holds the provider's key
    cite: "§10"
  LIVE-COPIES:
    who: a holder that watches
    can: subscribe to its feed many times, while the stream's delivered rate is charged once
    bound: copies of what it may read; 64 subscriptions a connection, and the account's limit on connections
    cite: "§13"
