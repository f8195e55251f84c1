title: CBQS
note: |
  This is version 2. [The CBQS provider](../docs/design/cbqs.md) explains the design. The section numbers of CIP-39 and CIP-42 say where
  the topic belongs; not all of them could be checked against the full texts.
departures:
  - title: "Only signatures put the blame on the provider"
    at: "CIP-39 §10"
    basis: judgment
    reason: |
      §10 calls records that differ from their receipt evidence against the provider. Our verifier blames the supplier of the records, because
      anyone with a copy can change records or drop receipts. The supplier is the provider only if you fetched the records from it.
  - title: "A subscription without room waits"
    at: "CIP-39 §9.2"
    basis: judgment
    reason: |
      The specification answers a lease without room with `Backpressure` or `HolderInFlightLimitExceeded`. On the WebSocket no request asks for a
      lease, and an error would end the subscription. So it waits. A NATS client's request for leases gets these codes, and `GetBacklog`
      reports them.
  - title: "GetBacklog is an extension"
    at: "CIP-39 §11.1"
    basis: judgment
    reason: |
      The specification has no request that tells a stalled group from an empty one, and an unknown tag gets `UnknownMethod`. The broker
      answers tag 192 with [a group's backlog](../docs/reference/cbqs.md#backlog). Our commands also work with a broker that refuses it.
  - title: "Extensions about attempts"
    at: "CIP-39 §9.2, §11.1"
    basis: measurement
    reason: |
      In §9.2 each lease is an attempt, and an expired record is terminal and looks like a handled one. Readers that left a pipe early lost 92 of
      400 records with two attempts. The broker answers [the tags 193 to 197](../docs/reference/cbqs.md#attempts), which list and redeliver such
      records, defer an attempt, and hold a lease beyond `max_visibility_ms`. A client that sends none gets the behaviour of §9.2.
  - title: "DeliveryTerminal comes before LeaseStale"
    at: "CIP-39 §9.2, §14"
    basis: contradiction
    reason: |
      A superseded lease is stale, and a lease of a retained record that is done or expired is terminal. If both apply, §9.2 gives
      `DeliveryTerminal`, and the order of §14 gives `LeaseStale`. Clause 5 of §19 demands the order of §14. The broker follows §9.2, because the
      last attempt of such a record is not stored.
  - title: "Open records are limited"
    at: "CIP-39 §9.2"
    basis: judgment
    reason: |
      The specification has no limit on records that wait for another attempt. Here a group has at most 131,072 and a stream 262,144, because the
      state must fit one atomic write.
  - title: "A connection starts at the upgrade"
    at: "CIP-39 §11.1"
    basis: judgment
    reason: |
      The upgrade counts as a connection's first byte, because a proxy may upgrade a connection that it opened long before. The HTTP server bounds
      what comes earlier.
  - title: "The broker has /healthz"
    at: "CIP-42"
    basis: judgment
    reason: |
      In CIP-42 a broker has no `/healthz`. This one has it, because the other services of cotalctl do.
choices:
  - title: "GetCursorProgress has tag 19"
    at: "CIP-39 §11.1"
    reason: |
      The specification gives this request no tag or verb. It has 19, the next free tag. It needs `consume` or `replay`, the verbs of a cursor.
  - title: "Additions of one client are refused"
    at: "CIP-39 §7, §11.1"
    reason: |
      One public client has `policy_epoch` and `CreateLaneForKey`. The specification does not, so the codec refuses them.
  - title: "Errors without a rank"
    at: "CIP-39 §14"
    reason: |
      `…ScopeTooNarrow` ranks like a denied scope, because the error must not reveal whether a lane exists. Other codes without a rank come last,
      in the caller's order, so that a holder without access learns nothing about capacity.
  - title: "A set of lanes must be canonical"
    at: "CIP-39 §7, §11.2"
    reason: |
      In a cursor, a set that is not canonical is malformed. In a grant it fails check 5 instead, because the order of the checks is normative.
  - title: "A closed stream is refused after the signature"
    at: "CIP-39 §7"
    reason: |
      A closed stream and then an unpaid account are refused after the grant's checks. §7 lists the codes that a peer may see before the signature
      is verified, and these two are not among them.
  - title: "A limit of 0 allows nothing"
    at: "CIP-39 §7"
    reason: |
      In a grant, 0 does not mean unlimited, because the lower of two limits applies.
  - title: "A snapshot must be complete"
    at: "CIP-39 §3"
    reason: |
      The specification leaves a snapshot's JSON open. A missing member is refused, because a missing generation must not be read as zero.
  - title: "One unverifiable receipt decides"
    at: "CIP-39 §10"
    reason: |
      A chain with an unverifiable receipt is unverifiable, even if a valid receipt follows, because the specification gives verdicts by key
      alone.
  - title: "Clients use no proxy"
    at: "CIP-39 §11.4"
    reason: |
      Proxies and hosts such as `127.1` are refused, because another resolver could reach an address that was not checked.
  - title: "The chain's rejections have no numbers"
    at: "CIP-39 §14"
    reason: |
      §14 is for brokers, and excludes the chain's rejections. On the reference chain, each is a sentinel error of Go.
  - title: "The order of admission checks"
    at: "CIP-39 §5"
    reason: |
      The reference chain checks in the order of the text, but a check runs only after its record is found. The order is mostly left open, and the
      charge does not depend on it.
  - title: "Every block is final"
    at: "CIP-39 §3"
    reason: |
      The specification leaves open when a height is final. On the reference chain, genesis is 0, and each change is a new block that is final at
      once. A key that was rotated at a height that a broker has already read would make its receipts invalid.
  - title: "Balances and the price of gas"
    at: "CIP-39 §4.3, §15.1"
    reason: |
      A native balance has 128 bits and is checked for overflow, because an account's balance has that width. Gas is reported but not debited,
      because its price belongs to the platform.
  - title: "The singleton starts with a version"
    at: "CIP-39 §18"
    reason: |
      Its bytes are the version and then the chain instance id, because §18 asks for a version in every stored record.
  - title: "Genesis refuses changed parameters"
    at: "CIP-39 §18"
    reason: |
      A genesis that gives a parameter a value other than its default is refused, because ignoring the value would hide a mistake.
  - title: "An empty UpdateProvider is admitted"
    at: "CIP-39 §5"
    reason: |
      Only `UpdateStream` has a rule against an update without any field.
  - title: "A generation never wraps"
    at: "CIP-39 §5"
    reason: |
      At the largest `u64`, `UpdateStream` is rejected, because a wrap would revive old grants.
  - title: "UpdateGroup with another lane is invalid"
    at: "CIP-39 §9.2"
    reason: |
      `lane_id` is both immutable and part of a group's key. Another lane gets `GroupConfigInvalid` if the grant has the group's lane. Otherwise
      that answer would be unreachable.
  - title: "A stream without settings follows the parameters"
    at: "CIP-39 §13, §15"
    reason: |
      §13 says that a parameter never narrows a running stream. §15 says that it reaches every stream without settings. We follow §15, because it
      is more specific.
  - title: "A refused append costs one window"
    at: "CIP-39 §13"
    reason: |
      Refused appends are charged, but only to their own second. With a debt, a producer that keeps trying would never get through.
  - title: "A message may exceed the rate"
    at: "CIP-39 §13"
    reason: |
      The specification does not cover a message that is larger than the rate. `max_message_bytes` admits it, so it is accepted early in a window,
      and the excess is charged to later windows.
  - title: "Deliveries leave room for answers"
    at: "CIP-39 §13"
    reason: |
      Deliveries and answers share one budget. Deliveries leave half of its burst to answers, or a replay would stall every acknowledgement.
  - title: "A suspended account can read"
    at: "CIP-39 §6.2"
    reason: |
      The specification leaves this to the provider. Reads are served, because the records are paid for.
  - title: "The delivered rate delays answers"
    at: "CIP-39 §13"
    reason: |
      `RateLimited` for the delivered rate has no request id, because with one it would refuse a request that took effect. The rate counts as used
      up until no answer has waited for a second, so a stream that stays at its rate gets only one such frame outside the budget. Deliveries wait
      without a `RateLimited`, because they answer no request.
  - title: "Errors without a session are free"
    at: "CIP-39 §13"
    reason: |
      An error that names no session of the connection is not charged to any rate. No stream is known, and a third party could otherwise spend a
      stream's budget.
  - title: "An error names the request that opened"
    at: "CIP-39 §11.1"
    reason: |
      The `Error` that ends a session or subscription has the request id of its `CompleteSession` or `OpenSubscription`, because the frame has no
      other id.
  - title: "A session ends after its answers"
    at: "CIP-39 §7"
    reason: |
      The end is sent after the answers to running requests, so that a client does not mistake a stored record for a refused one. Later requests
      get `SessionNotOpen`, and so does the request that detects the end. That code ranks first, and the answer then does not depend on a race
      with the timer.
  - title: "Challenges count as sessions"
    at: "CIP-39 §7"
    reason: |
      Open challenges count toward the limit, because §7 bounds the pairs that a connection retains. So do sessions whose end is not sent yet,
      because held frames must not pile up.
  - title: "A wrong subscription id is SubscriptionNotYours"
    at: "CIP-39 §11.1"
    reason: |
      An id that is unknown or in use gets this code, because no other code is about these ids.
  - title: "A slow consumer is measured at the socket"
    at: "CIP-39 §11.2"
    reason: |
      A consumer has "accepted nothing" if the socket took none of its frames, because a cursor acknowledges nothing.
  - title: "Bad messages leave the connection open"
    at: "CIP-39 §11.1"
    reason: |
      A text message, or one over 5 MiB, only gets an error, because other sessions share the connection.
  - title: "A connection without sessions is closed"
    at: "CIP-39 §7"
    reason: |
      It is closed 5 minutes after its last session, or a revoked holder would keep its slot for ever.
  - title: "A broker without its key is ready"
    at: "CIP-39 §17"
    reason: |
      It is `unhealthy`, but `/readyz` stays at 200, because a missing signing key is not among the reasons for 503 in §17.
  - title: "Holders may connect over NATS"
    at: "CIP-39 §11"
    reason: |
      The specification defines only the WebSocket. The broker also [serves NATS clients](../docs/design/cbqs.md#the-grant-in-the-subject), and
      checks their grants in the same way.
  - title: "A snapshot's age is estimated"
    at: "CIP-39 §3"
    reason: |
      The limit on a snapshot's age is in blocks, which a broker cannot count while the chain is unreachable. The broker estimates their number.
      So it also refuses new sessions if the chain has halted and the snapshot is still current.
