title: Cotal v0.5
note: |
  [How a Cotal space works](../docs/design/cotal.md) explains the design.
departures:
  - title: "Three accounts instead of one"
    at: "§9, §13.9"
    basis: measurement
    reason: |
      §1 and §9 put a space into one account. The default topology, `split`, moves EPF, EPW, EPT, EPC, WFJ, `records`, `auth`, `members`,
      `acl` and the manager's lease into the account `authority`. In one account, an agent can redirect a server's reply onto their entries.

      `TestRedirects` uses every grant of three agents against 21 targets in ten stores, an existing and a free subject of each. In `single`, 18
      of the 21 targets stored a redirected acknowledgement. In `split`, nothing changed, even under an unrestricted user of the agents' account.

      EPE stays in the agents' account, because callers subscribe to it live and events trigger no effect (§13.4). The delivery lease stays too,
      because Appendix B lets agents read it, and it authorizes nothing. That differs from the design decision that the contract cites as Choice 15,
      which is not part of the specification. `--topology single` follows the specification, and the audit then warns about redirected replies on
      every publish row.
  - title: "An instance pulls its fired timers"
    at: "§13.9"
    basis: measurement
    reason: |
      The specification grants a core subscription to `.fire` subjects. It receives nothing, because the server's scheduler stores its message
      without publishing it (`TestFiresAreStoredOnly`). A stream republish would deliver it with the broker's authority, but contracts allow no
      republish.

      So each instance binds the pull durable `fire_<instanceId>-<endpoint>`, which the provisioner creates. Its filter,
      `ept.<endpoint>.<instanceId>.*.*.fire`, matches every epoch, because a restarted instance must see and refuse its predecessor's timers. The
      durable adds one name to the grammar of consumers, and a redirect residual like `eff_` and `pool_`. The core subscription stays as a row.
  - title: "A silent server does not stop logins"
    at: "§13.12"
    basis: measurement
    reason: |
      §13.12 lets no credential be minted until every server has answered. The plane still issues login tokens and renewals while one is silent.
      With the rule applied to them, and one expected server missing, a client lost its connection when its token expired and got no new token
      (`TestLoginOutlastsAMissingServer`). A token lasts 15 minutes by default.
  - title: "The evictor is its own service"
    at: "§13.1"
    basis: contradiction
    reason: |
      Appendix B assigns eviction to the delivery daemon, which §13 makes an ordinary endpoint and §13.9 a singleton. But §13.1 lets a restarted
      instance serve only after a verified eviction of its predecessor. So the daemon's own restart would wait for a command that nothing serves.

      Here the profile `evictor` serves eviction, on the class rail only, and starts without a takeover. Other delivery instances need no system
      credential. Its observer may request STATSZ, and sees the stream names of all accounts (`ROSTER-VIEW`). It ignores a request with a stream's
      headers. That stops only accidents, because a Direct Get can drop them; no untrusted profile has one.
  - title: "Eviction can be narrowed by tags"
    at: "§13.1"
    basis: measurement
    reason: |
      The specification evicts by principal. The plane narrows an eviction to one credential or instance. With eviction by principal, revoking a
      handle also closed two connections whose credentials were valid (`TestRevokedHandleReachesDescendants`). If such a client reconnects, the
      eviction fails its verification (`TestUnrevokedCredentialReturns`).
  - title: "A mint retries at the gate"
    at: "§13.1"
    basis: measurement
    reason: |
      The specification aborts a mint that loses the gate's compare-and-set. With that rule, only 1 or 2 of 50 concurrent mints for one lifecycle
      succeeded, in three runs without a freeze (`TestMintsAgainstAFreeze`). The plane retries while the gate is open at the same generation, and
      all 50 succeed.
  - title: "The root entry has no TTL"
    at: "§13.1"
    basis: contradiction
    reason: |
      §13.12 gives credential entries a TTL. But §10 keeps one root entry for a whole incarnation, and §13.1 makes its revocation final. A revoked
      root that expired would look like one that was merely unused, and the next exchange would create it again. So the root that login tokens
      share has no TTL, and each epoch leaves one entry.
  - title: "An exchange writes the head"
    at: "§10, §13.1"
    basis: contradiction
    reason: |
      §13.1 lets only an activation, a takeover or a retirement change a lifecycle's head. But §10 has an exchange write the root's id into it.
      The plane follows §10, and only in the epoch that the mint observed, so that a slow exchange cannot change a successor's head.
  - title: "The intent precedes the UID"
    at: "§13.1"
    basis: contradiction
    reason: |
      §13.1 has an activation resume from its intent after a crash at any step. But the same section reserves the UID first, and stores the intent
      only afterwards, in the gate. A crash between the two leaves nothing to resume. The plane first writes the intent, with the UID in it.
  - title: "Registration creates an instance's gate"
    at: "§13.1"
    basis: judgment
    reason: |
      Activation creates gates, but instances have no activation. An open gate names no operation, so the create-only key `stage.<opId>.outcome`
      records who reopens it. If an executor and the reconciler race, only one wins. The reconciler checks liveness only for registrations: for
      other operations, the claim has proved that the previous plane is gone.
  - title: "Credentials are listed from the leader"
    at: "§13.1"
    basis: judgment
    reason: |
      An operation lists a credential family (§13.1), and §13.9 has the scanner do that. The plane reads from the leader, which needs no shared
      consumer. It lists again after the eviction, because a deposed leader can return an old list.
  - title: "Credential files remain"
    at: "Appendix B"
    basis: judgment
    reason: |
      Appendix B abolishes static agents in spaces with user logins. cotalctl keeps credential files that have a ledger entry, and a takeover
      revokes their keys in the account. A file is signed before it is recorded, or it could be newer than its revocation.
  - title: "System credentials renew without a restart"
    at: "Appendix B"
    basis: measurement
    reason: |
      Appendix B gives the observer's and the evictor's credentials 30 days, and renews them only by a rotation of the system account and a
      restart of the broker. When its server stopped, the plane was fenced as §13.13 demands, and refused a login (`TestLongRestartAndFence`). So
      the rule means an outage every month. If the month is missed, then from day 31 no user can be revoked and no backup made, while agents keep
      working.

      A rotation that replaces the account itself also loses data. In one trial, a cluster of three (nats-server 2.15.3) restarted with a new
      system account, and deleted every replica of a stream within about 30 s. With the same account, it kept the stream.

      cotalctl [renews the credentials](../docs/design/keys.md#renewal) on running servers, with a new signing key each time. Old credentials stay
      valid until they expire. As Appendix B demands, it stores no seed of that key. It does store a rescue credential for five years, which can
      only look up and push the system account.
  - title: "The claim works on a cluster"
    at: "§13.13"
    basis: contradiction
    reason: |
      Appendix B and §13.13 accept proof that a connection is gone only from a single server. But §13.13 also requires a cluster to replace that
      proof with a roster, which it does not name. cotalctl uses JetStream's meta group. Without a roster, a clustered plane could never restart
      after a crash.

      Scans cover `epcred` too: §13.1 needs that family listed, and §13.9 omits it from the scanner's prefixes. A scan ends by asking the leader
      for newer entries, because its consumer may run on a lagging replica. So the claim also connects as `auth-reader`. A fenced plane still
      tries to release its claim at its own revision. Its scanners are closed, so its successor needs no proof.
  - title: "A key is bound to a lifecycle"
    at: "§13.10"
    basis: measurement
    reason: |
      Anchors have the extra field `ownerLifecycleUid`, which the plane fills in and a strict implementation must know. With the name alone, as in
      §13.10, a child handle verified although its key belonged to another lifecycle of that name (`TestVerifyChain`). So a predecessor's key
      could delegate its successor's handles, and the reverse.
  - title: "A handle extends its holder's grants"
    at: "§13.6"
    basis: contradiction
    reason: |
      Under "Conferral", §13.6 says that redeeming a handle grants reach. The same sentence ends by intersecting the handle with the holder's
      credential, and then a handle could confer nothing new. Here that credential bounds only the lifetime of a redemption.
  - title: "A handle is verified before the first effect"
    at: "§13.6"
    basis: contradiction
    reason: |
      §13.6 fixes authorization at acceptance, and lets accepted work outlast its handle. But §13.9 lets the canonicalizer read no anchor or
      revocation. So the handler is the first to verify a handle, and §13.10 makes every verifier refuse one that is no longer valid. cotalctl
      follows §13.10: work is refused if its handle expires or is revoked while it is queued.
  - title: "An unsigned resume is accepted"
    at: "§13.10"
    basis: judgment
    reason: |
      §13.10 makes a resume a signed artifact, and cotalctl's clients have the plane sign theirs. But released clients do not sign, and the
      plane may be down. So an action without `signedResume` also accepts an unsigned call, once, from the holder that the broker has authenticated.
  - title: "A receipt outlives its key"
    at: "§13.10"
    basis: measurement
    reason: |
      The specification refuses a key outside its validity, and keeps a receipt for 90 days. An instance's key lasts only as long as its
      credential. With the key checked at the time of verification, a genuine receipt was refused on day 90 (`TestReceipts`). So here the key must
      be valid at the receipt's `ts`. An expired key can backdate a receipt, but cannot store it.
  - title: "Every effect has a goaleff record"
    at: "§13.7"
    basis: measurement
    reason: |
      The specification needs the record only for an action that must not start twice. Other effects have only the fact `eff`, whose closed schema
      says `ran` and cannot report a failure. With the outcome taken from that fact, a caller saw a failed command as succeeded (`TestSubmit`). A
      command that was refused for lack of payment got a signed receipt with `ok: true` (`TestReceipts`). So here the record stores a failed
      handler's code. It also says which run has the work.
  - title: "A retirement does not wait for empty pools"
    at: "§13.1"
    basis: measurement
    reason: |
      The specification closes a lifecycle's frontiers once each pool is empty, but the cleaner may not remove other targets' items. In
      `TestRetirementUnderLoad` such items keep arriving, and the pool's owner is stalled. With that wait, the pool had 1,996 items after 20 s,
      and the name stayed taken. Without it, the retirement took 3.3 s.

      The plane waits until each item of the target has a settled lease and a terminal fact, after which no lease or commit is possible. The drain
      checks pools as the canonicalizer, because no drain profile is granted that read.
  - title: "Any instance acknowledges a leased item"
    at: "§13.5"
    basis: measurement
    reason: |
      The specification has the pool's owner hold the delivery. But `lease` and `commit` reach different instances, which may restart between
      them. When the instance that got the commit did not acknowledge, the committed item stayed in the pool (`TestPools`). There it counts
      against the capacity until it is redelivered.
  - title: "A redelivery does not supersede a valid lease"
    at: "§13.5"
    basis: measurement
    reason: |
      The specification lets every redelivery do so. An instance that starts has all pending items redelivered, to recover its predecessor's. With
      that rule, its start gave a second worker an item that had just been leased for a minute (`TestPools`). So only the items of the instance's
      own predecessor are superseded at once.
  - title: "Schema budgets count work"
    at: "§13.7"
    basis: measurement
    reason: |
      §13.7 requires time budgets for validation, and §13.8 suggests 10 ms. `TestLoadDoesNotChangeAVerdict` validates one valid payload 200 times
      on one core. In three runs, none took that long alone, and 6 to 10 did with four validations at once. So with a time limit, a busy
      canonicalizer would permanently reject what an idle one accepts.
  - title: "An append is resent after error 10164"
    at: "§14.4"
    basis: measurement
    reason: |
      The specification would stop the driver. But a cluster returns this error without comparing sequences, even to a subject's only writer. In
      `TestSoleAppenderMeets10164` on two cores, that hit 3 of 189,642 appends with `-cpu 8`, and none of 195,812 without. The driver resends the
      same bytes with the same expected sequence, which is not a retry at a new head.
  - title: "The provisioner creates the auth store"
    at: "§13.12, Appendix B"
    basis: judgment
    reason: |
      §13.12 gives host profiles no grant on the auth store. Here the provisioner creates all buckets. It may create the store and read its
      metadata for five minutes, but cannot read or write an entry. The broker refuses the create if the store exists with other settings. The
      auth path verifies the settings when it binds (§13.13), and may create the store first.
  - title: "The read mediator has no row for receipts"
    at: "§13.9"
    basis: contradiction
    reason: |
      The row "Caller durable reads" of §13.9 has the mediator hand receipts to callers. But the same section's consumer names have only `dec`,
      `goal`, `eve` and `rec`, and no row lets the mediator get a fact. So the read service reads receipts with the profile `commit`.
  - title: "A serve credential gets only the rows that it uses"
    at: "§13.9"
    basis: judgment
    reason: |
      The text gives every one its timers, effects and goal progress. Here it needs timers, a journal command or an action, respectively. An
      unused row would still grant rights.
  - title: "The provisioner reads its durables' metadata"
    at: "Appendix B"
    basis: judgment
    reason: |
      The matrix lets it create and delete durables, but not see which exist. It also gets `CONSUMER.INFO` for them, with literal names, so that a
      plan can show what must change. Provisioning works without that read: the broker accepts a repeated create, and refuses one with other
      settings.
  - title: "The inspector lists consumers"
    at: "§13.12"
    basis: judgment
    reason: |
      Appendix B gives a profile without a row in the matrix no access to the control surface, and no row lists consumers. The extra profile
      `inspector` may list and inspect them, but read no message (residual `META`). It lets the doctor ask each stream's leader. The servers'
      reports to the system account also show an undeclared consumer (`TestLiveSpaceFaults`).
  - title: "A channel cannot end in a star"
    at: "§3"
    basis: measurement
    reason: |
      §3 allows `*` as any segment of a pattern. cotalctl refuses a channel in a grant that ends in `*`, because the permission to read its
      history would also admit the filter `>`. `TestJ1` shows that on a server. List the channels, or use `>`.
  - title: "Invalid names are refused"
    at: "§3"
    basis: measurement
    reason: |
      §3 replaces each character that a token cannot have with `_`. Two channels with Japanese names then became one, and the server gave the
      reader of one a message for the other (`TestSanitizedChannelsShareReaders`). So cotalctl refuses such a name, as §8 already demands for a
      principal's tokens.
  - title: "Run and takeover ids have no underscore"
    at: "§13.7, §14.4"
    basis: measurement
    reason: |
      The specification allows `_` in both ids. Two runs can then share the name `wfj_<runId>_<takeoverId>` of a replay's durable. In
      `TestUnderscoreJoinsReplayDurables`, the grant for the run `a` pulled a record of the run `a_b`. So cotalctl refuses the character (Choice 12).
  - title: "The maximum agent fits only with mediated reads"
    at: "§13.9, §13.12"
    basis: measurement
    reason: |
      §13.9 validates the gate of 16,384 bytes with an agent that has every baseline grant, and twelve commands on each of three endpoints.
      §13.12 gives it identities of maximum length. With Appendix B's baseline (`reads: direct`), the longest names and the one channel
      `general`, its JWT has 19,277 bytes, and minting refuses it. So the fixture `agent-maximum` has `reads: mediated`, and 16,306 bytes.

      With ordinary names, such as `alice` and `com.acme.shop0`, the agent fits with that baseline, at 7,781 bytes. These three figures are for
      whole endpoints. Listed command by command, even the ordinary names take 25,965 bytes (`TestMaximumAgentSizes`).
  - title: "A read by name is a message get"
    at: "§13.9"
    basis: judgment
    reason: |
      §13.9 has the read mediator bind durables, and allows `STREAM.MSG.GET` only for reads that guard a write. The read service does bind those
      durables. But it gets a fact or a record by name from the leader, because a durable cannot look up a name. For facts, the profile
      `read-mediator` has the row `READER-FACTS-GET`.
  - title: "The admission mediator takes no requests"
    at: "§13.6, §13.8"
    basis: contradiction
    reason: |
      §13.6 and §13.8 have the canonicalizer ask the mediator, on a subject that proves the endpoint. But §13.9 denies what no row grants, and no
      row lets the canonicalizer send that request or the mediator receive it. Here the mediator is a package with its own login, in the
      canonicalizer's process. It is built for one endpoint, and takes the caller from the submission's subject.
  - title: "The action that spawns is named start"
    at: "§13.6"
    basis: judgment
    reason: |
      §13.6 uses `spawn` as its example of an action with a readiness deadline. The manager has that action under the name `start`. Released
      clients use `spawn` as an ephemeral call, so it stays one, without a goal or a terminal fact.
  - title: "One profile may update protected stores"
    at: "§13.9, §13.12"
    basis: measurement
    reason: |
      §13.9 lets no profile update EPC, and §13.12 gives host profiles no grant on the auth store. Without an update, a store cannot gain replicas
      in place. In one trial on a cluster of three (nats-server 2.15.3), a second create with three replicas was refused (error 10058). When the
      server with the only replica stopped, reads and writes failed. After an update to three replicas, both worked without that server.

      So the profile `replica-scaler` may update all protected stores, to [add replicas](../docs/design/keys.md#replicas) (Choice 13). Its credential
      lasts 60 s. cotalctl changes only the number of replicas, but no permission can stop the holder from weakening a store.
  - title: "A move deletes the old streams"
    at: "§13.12"
    basis: judgment
    reason: |
      §13.12 lets no principal delete a protected stream. After a move, cotalctl deletes the source's copy if the operator asks for that, or moves
      the space back. The copy could otherwise stay, but the space continues at the target.

      A second run of an interrupted restore also deletes the streams that the first did not finish, and restores them again. That delete is
      necessary. In one trial, an interrupted restore left 95 of 200 messages, and the server refused another (error 10130) until the stream was
      deleted.
  - title: "The owner local is accepted"
    at: "§2, §12"
    basis: contradiction
    reason: |
      §2 reserves the owner `local` for open mode. But §13.2 counts it as an owner token, and §13.9 gives it to principals of an authenticated
      space, such as the retirement's executor. cotalctl follows §13, and uses it for its services and credential files too. So package cotal and
      the fan-out accept it. The broker still proves each sender by the subject.
  - title: "The plane's own credentials have no ledger entry"
    at: "§13.1, §13.9"
    basis: contradiction
    reason: |
      §13.1 wants a ledger entry before any credential is released. But writing that entry needs a credential, and so does creating the store
      that holds it. §13.9 also says of the retirement's short-lived credentials that no entry backs them. So the plane signs its own
      credentials and the provisioner's without an entry.
  - title: "A repair can precede its ledger entry"
    at: "§13.1"
    basis: judgment
    reason: |
      §13.1 wants a ledger entry before any credential is released, and `mint` makes one for a host profile even while the plane is down. But
      an operator needs such a credential to repair a ledger that is out of reach. `mint --unledgered` then warns, writes the event to the
      space's log, and issues the credential, which the plane enters later. A space that got its plane from a released version needs no flag,
      so that its scripts keep working.
  - title: "Membership begins at activation"
    at: "§7"
    basis: judgment
    reason: |
      In §7 a membership begins when the agent joins, and earlier posts are only in the history. An agent that has not yet connected would then
      miss posts that their senders saw confirmed. So the provisioner writes a first membership into the lifecycle's ACL entry. It starts at the
      activation, and covers the channels of `subscribe`, or else all that the agent may read. It lasts until the agent leaves the channel.
      A pattern's membership ends when the agent joins or leaves one of its channels.
      The agent cannot write that entry, and each copy is still checked against its read ACL.
  - title: "A socket replaces the pidfile"
    at: "§13.13"
    basis: measurement
    reason: |
      §13.13 has a launcher claim a pidfile, and reclaim it if its process is dead. Containers that share a directory do not share process ids.
      From another PID namespace on Linux, a signal reported a live process as gone, while its Unix socket accepted a connection. So the plane
      uses its operator socket. It yields to a live socket, replaces a dead one, and leaves any other file alone (`TestSocket`). The replacement
      is not atomic, and only the claim excludes a second plane.
  - title: "Effects and receipts have no trace context"
    at: "§13.3, §13.9, §13.10"
    basis: contradiction
    reason: |
      §13.3 passes the optional `correlation` on to facts and receipts. But §13.9 closes the schema of an effect's fact without it. The members
      that §13.10 lists for a receipt, and §13.3 for a terminal result, do not include it either. cotalctl follows those shapes, and gives the
      result of pool work the same form. Calls and events carry the context. So does the acceptance, which a reader can find by the work's id.
  - title: "An instance does not check its stores"
    at: "§13.8, §13.9"
    basis: contradiction
    reason: |
      §13.8 has an endpoint refuse to start on a store below its floors. That needs `STREAM.INFO`, but §13.9 grants it to no serve credential,
      and denies what no row grants. So the services and the plane check the stores when they start. An instance of package cotal reads its
      registration through the services, and cannot start without them.
  - title: "Nothing serves reloadCreds"
    at: "Appendix B"
    basis: judgment
    reason: |
      Appendix B renews the delivery daemon by signing its credential file again and calling `reloadCreds`. The services have no such file: they
      get new login tokens from the plane. So they do not implement the command. The contract still grants `reload-creds`, for a daemon of
      another implementation.
  - title: "The commit service writes leases and settles timers"
    at: "§13.9"
    basis: contradiction
    reason: |
      §13.9 has the handler of a timer settle it by a compare-and-set on its status. Under "Read service", a read that guards such a write must
      come from the leader. But "Mediated reads" denies that handler `STREAM.MSG.GET` on the records. Here the commit service settles timers,
      because it has that read.

      The row for issuing a lease sends it through a record writer, but the row for claims gives the `lease` keys to the commit path. cotalctl
      follows the second, so that one service reads a lease and writes it conditionally.
  - title: "Observer and admin are denied the fan-out durable"
    at: "Appendix B"
    basis: measurement
    reason: |
      Appendix B lets both create, pull from, acknowledge for and delete any consumer of CHAT, so that they can read its history. With those
      grants, an observer changed, drained and deleted the services' durable `fanout` (`TestForeignConsumers`). So both are denied the subjects
      that name it, except `CONSUMER.INFO`.

      No subject can deny the rest, which is the residual `FOREIGN-CONSUMER`. Appendix B's `CONSUMER.CREATE.<CHAT>` takes the name from the
      body. With it, an observer can still change `fanout`, and make it expire (`TestUnnamedCreateExpiresFanout`). A subject cannot match a part
      of a name either. So both reach the consumers `chathist_…` and the plane's scans `room_…`, and an admin reaches the durables `dm_…`.
  - title: "The plane hears all direct messages"
    at: "§9"
    basis: judgment
    reason: |
      §9 shows the plaintext of other principals' direct messages only to the broker and to `admin`, which is opt-in. The plane's profile
      `storage-keeper` may subscribe to all direct messages, posts and tasks, and may read DM and CHAT through consumers (residual `GOD-VIEW`).
      The plane needs to learn who has stored how much, to [keep the streams within their bounds](../docs/cotal/storage.md).

      It asks only for headers when it scans a stream. In a space with bounds, it also subscribes to direct messages, to wake when one arrives,
      and discards the message. No permission can limit the profile to that.
  - title: "The MCP server retries without a limit"
    at: "§13.12"
    basis: judgment
    reason: |
      §13.12 has a client bound its attempts to reconnect, because a server drops an oversized CONNECT without an error. `cotalctl mcp` keeps
      trying until its input ends. If it exited, the coding agent would show only that the connection has closed, and not why.

      Each connection still ends after repeated drops, with the diagnostic of §13.12. The tools report that error, and the next attempt follows
      after a pause that grows to 30 s. A call of a tool ends the pause.
choices:
  - title: "Sessions have an optional flow header"
    at: "§13.6"
    reason: |
      The specification demands order and a bounded window, but has no confirmations. With a caller that sends plain frames, the broker's answer
      to a flush reopens the window, so the sender never sees a slow reader. With a window of 4 and no further buffer, a reader that paused
      1 ms after each frame got 4 to 20 of 500 frames. cotalctl's clients therefore add the header `Cotal-Flow` with their counts, and got all
      500. An idle session then costs two messages a second.
  - title: "An obligation has no horizon"
    at: "§13.9"
    reason: |
      The text binds an acceptance to its obligation by a horizon too, but lists no such member. The mediator uses the acceptance's own expiry.
  - title: "Four views"
    at: "§10"
    reason: |
      The text gives examples of views. The plane offers `observer`, `admin`, `purger` and `channel-writer`, but not `deployer`.
  - title: "Local files need no check"
    at: "§13.1"
    reason: |
      The manager keeps the files of each process in a folder of its own, and deletes only that. So it cannot delete a successor's files.
  - title: "The record writer may write a spec"
    at: "§13.9"
    reason: |
      Its row writes `{spec,status}`, but the writer table assigns the `svc` spec to registration. cotalctl follows the row, which says that
      nothing is left open. The writer is as trusted as registration, and is a second writer of `registrationRevision`.
  - title: "Three records are single keys"
    at: "§13.7"
    reason: |
      The text leaves open whether `contracts`, `policy` and `frontier` have a spec and a status. Each is one key, as in the rows of §13.9.
  - title: "The auth endpoint subscribes with a wildcard"
    at: "§13.9"
    reason: |
      Serve subscriptions are listed command by command, but this row is `ep.one.auth.>`. It stays as written, and only the listener gets it.
  - title: "Only journal commands are actions"
    at: "§13.6, §13.9"
    reason: |
      §13.9 lets a caller follow progress for any action. The marker `action` is refused on other classes, as in §13.6.
  - title: "A goal id is never reused"
    at: "§13.6, §13.12"
    reason: |
      §13.6 allows reuse after the retention horizon, but the facts stream may evict nothing. The longer horizon applies, so a fact's subject is
      never reused while the space exists.
  - title: "A pool's count lags"
    at: "§13.6"
    reason: |
      The text reads a pool's occupancy "fresh" after an enqueue. The broker raises `num_pending` a moment after its acknowledgement, which could
      admit one item too many. The canonicalizer waits until the count includes its item, and `max_ack_pending: 1` serializes admissions.
  - title: "The delivery service reads presence"
    at: "§4"
    reason: |
      Mentions go to present principals, but the delivery row cannot read presence. The service reads the roster with `STREAM.MSG.GET`, without a
      consumer. Otherwise a mention of an absent principal would be lost.
  - title: "Earlier messages arrive after a leave"
    at: "§7, §8"
    reason: |
      §7 calls a leave a hard boundary, and §8 keeps earlier entries deliverable. cotalctl follows §8.
  - title: "How long messages are stored"
    at: "§4, §8"
    reason: |
      §8 leaves the layout of durable delivery open, and §4 promises delivery only within retention.

      - CHAT keeps 1,000 posts of a sender in a channel, so a burst can drop a post before it is copied. INBOX therefore has CHAT as a source,
        and keeps each post until its copies are stored.
      - DLV has interest retention. A copy stays until its member acknowledges it or is retired.
      - DM has the limits retention of §8, so it keeps what was read. Once it is half full, the plane purges the messages for which no
        durable waits. An observer can then no longer read them.
      - Retention also ends beyond a sender's [share](../docs/cotal/storage.md#shares), in a space that has shares.
  - title: "Fixed names"
    at: "§8"
    reason: |
      The specification fixes only the guarantees, the `dlv_` durable and three buckets. It leaves the layout of durable delivery, memberships and
      leases open, but grants need exact names. They are data in `matrix/`, so another contract may choose others. Deployments with different
      names cannot share credentials, but they share no space either.

      | Name | Purpose |
      |---|---|
      | `INBOX_<space>` | has the posts of CHAT under `dinbox.post`, and captures `dinbox.<owner>.<actor>.<uid>`; no agent reads it |
      | `DLV_<space>` | captures `dlv.<owner>.<actor>.<uid>`; each member binds its own `dlv_` durable |
      | `cotal_members_<space>`, `cotal_acl_<space>` | written by the delivery and provisioning profiles, never by an agent |
      | `cotal_delivery_<space>`, `cotal_manager_<space>` | leases, with TTLs of 30 s and 10 s |

      A durable's name joins the principal's tokens with `-`. Tokens cannot contain `-`, so two principals never share a name. The channels and
      delivery buckets have `allow_direct=false`, so that a get uses the `STREAM.MSG.GET` that Appendix B grants. A space name of at most 32 bytes
      keeps every name within the broker's bounds.
  - title: "Where grants are stored"
    at: "§13.1"
    reason: |
      Each lifecycle's grants are in one entry, `stage.<uid>.grants`, because the schemas of the head and the reservation are closed. The text
      does not fix grants for a lifecycle, and §9 lets an ACL change by a new credential or a revocation. So `principal grant` rewrites the entry
      during a takeover.
  - title: "The form of a handle"
    at: "§13.6"
    reason: |
      - Times are epoch milliseconds. A value below 10^11 is taken for seconds and refused.
      - `parentDigest` is `sha256:` and the digest of the whole parent's RFC 8785 form, including `sig`. A chain has at most 16 links.
      - An entry for an endpoint gets the rails `one` and `all`. An entry for an instance gets only `inst`.
      - No row can express `reads` or a journal command beside `instanceId`, or a mode that the command does not allow. These are refused. So are
        duplicate entries, empty `grants`, and empty `commands` without `reads`.
      - Containment ignores how commands are grouped into entries, and compares reads for each endpoint.
  - title: "Verification of a handle"
    at: "§13.6, §13.10"
    reason: |
      - A key must be valid both at `iat` and now. The signer chooses `iat`, so that check alone would never let a key expire.
      - A sturdy handle without a record is refused, and the record pins its digest. A missing status never means "not revoked".
      - A handle beyond its key's scope is refused, not narrowed.
      - Live links have source gates too, but the handle itself is not stored. Source gates accumulate.
  - title: "The auth slot"
    at: "§13.3"
    reason: |
      The slot is `{"v":1}` with optional `handles`, `payment`, `receipt` and `resume`. Other content is refused, because it could be meant as
      a restriction. The use of a payment is recorded as a claim of the kind `epname`.
  - title: "The trait authority"
    at: "§13.7"
    reason: |
      The plane derives its key from its own secret, and derives the next one after a revocation. Its anchor has the scope `>`, which only the
      role `traits` may have. `bindings` only grows, and the extra field `traits` has the current values, so that a change of guard counts as a
      downgrade.
  - title: "The manager's commands"
    at: "Appendix B"
    reason: |
      Appendix B grants the manager's lifecycle commands, but defines no arguments or results for them.

      - `start` takes the arguments of `spawn`, and is an action.
      - `stop`, `despawn` and `attach` apply only to spawned agents.
      - A spawned agent has its program's name among its grants. So a successor finds it, and `spawn` cannot take an operator's principal.
      - An agent's state is in `svc.manager.<lifecycleUid>.status`. That key has no spec, so it does not count as an instance.
      - Processes have pipes and no terminal. The replayed screen is exact only for a program that prints lines.
  - title: "Workflow runs"
    at: "§14"
    reason: |
      The specification refers to a separate one for the workflow language, which this project does not have.

      - Entries, facts and overrides are opaque JSON, and the caller sets a fact's size limit.
      - `seed`, `languageVersion`, `artifact` and `actor` are strings. Times are milliseconds, `consumedThrough` is a number, and `replayedTo` is
        a stream sequence on which no reader depends. A driver with other types cannot share runs.
      - Every record must have its required fields, and no unknown ones.
      - A driver overwrites only its own status, or one with a lower `journalHigh`. Tokens could not order two activations of one process. A
        superseded driver can still write a final status first, and its successor then gets `ErrFinished`.
      - `completed` and `failed` are final. A failed run continues only as a fork.
      - A replay that is too short is refused only after a second, because a replica may lag.
  - title: "Agents read JetStream directly by default"
    at: "§9, Appendix B"
    reason: |
      Appendix B grants agents raw reads of the messaging streams, and §9 forbids them (Choice 4). [The default](../docs/design/compiler.md#agent-reads)
      follows Appendix B, so that stock clients work. `reads: mediated` follows §9.
  - title: "A nonce is reused after its answer"
    at: "§13.2"
    reason: |
      §13.2 speaks of a nonce for each request, but forbids reuse only while a call is open. A caller [reuses its
      nonce](../docs/design/cotal.md#calls) for up to 32 calls within a second. So an instance that got one of these calls knows the reply subject
      of the others.
  - title: "An admin taps only the messaging plane"
    at: "§9, Appendix B"
    reason: |
      The table of §9 lets an admin tap the whole space. Appendix B and §13.11 exclude the control surface, and cotalctl follows them.
  - title: "A fork does not name its parent"
    at: "§14.1, §14.3"
    reason: |
      §14.1 has a fork's record name its parent, but §14.3 says that a run's spec has no such field. cotalctl follows §14.3.
  - title: "The services settle obligations"
    at: "§13.1"
    reason: |
      §13.1 puts the drain into a retirement, but does not say which code runs it. The plane calls the services' drain at that step, because
      settling belongs to the code that writes obligations. A program that embeds the plane without `Config.Drain` waits until their writers
      finish them.
  - title: "The mode owner does not include self"
    at: "§13.6"
    reason: |
      The mode order has `self < owner`, but a child must also keep its parent's target components. An `owner` entry pins an owner and a `self`
      entry has none, so cotalctl refuses that step. Otherwise a later link could pass the `self` to a holder of another owner.
  - title: "Message types follow the published schema"
    at: "§5"
    reason: |
      The schema `cotal.schema.json` is published apart from the text, and is not in this repository. So no test validates a message against it.
      The types of package `wire` follow the field tables. A language model compared the messages and their parts with the schema in the
      repository Cotal-AI/Cotal, at commit 101c9b0b. The required members match. The schema makes an artifact's `size` an integer where the text
      says number, so a fraction is refused.
  - title: "An instance needs no card"
    at: "§6, §13.11"
    reason: |
      §6 forbids calls to a participant whose card has no version, but does not say that an instance must publish presence. With a plane, only a
      registered instance has a credential that can receive calls, and registration exists only from v0.4 on. So a caller takes the registration
      as the marker, and checks the version of discovery. It reads no card, and would also call a registered instance whose card omits the
      version.
  - title: "A new connection publishes no attention mode"
    at: "§6"
    reason: |
      §6 resets the mode by publishing `open` when a session starts, and gives an absent mode the same meaning. Package cotal omits the field
      until `SetAttention` is called.
  - title: "The operator grants the mode any"
    at: "§13.2"
    reason: |
      §13.2 keeps `any` for the capabilities of operators and admins, but does not say what makes a capability one. Here the operator says so,
      with `--any-target` or by naming the mode in a file. Any agent can get it that way, and the audit notes it (`TARGET-ANY`). `--call` alone
      never gives it, and no handle confers it.
  - title: "The provisioner is told the grant id"
    at: "§13.9"
    reason: |
      §13.9 has the provisioner assign a grant's id, and number its subtrees in sorted order. Here `gid` and `n` are members of the parameter
      `readers`, so whoever calls the provisioner assigns and sorts them. The compiler checks their form, and refuses two readers of one name in
      one request. It does not compare them with earlier requests. The plane creates such readers only if the operator states them.
