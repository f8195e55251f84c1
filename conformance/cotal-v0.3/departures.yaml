title: Cotal v0.3
note: |
  cotalctl compiles, provisions and audits this version, and parses its messages. It has no client and no manager for it, and its sentences
  have no sheets. [The manual](../docs/upgrade.md#cotal-v03) has the details.
departures:
  - title: "A v0.3 channel cannot end in a star"
    at: "§3"
    basis: measurement
    reason: |
      §3 allows `*` as any segment of a pattern. cotalctl refuses a channel in a grant that ends in `*`, because the permission to read its
      history would also admit the filter `>`. `TestJ1` shows that on a server. List the channels, or use `>`.
  - title: "Invalid v0.3 names are refused"
    at: "§3"
    basis: judgment
    reason: |
      §3 replaces each character that a token cannot have with `_`. cotalctl refuses such a name instead, because two different names could become
      the same token.
  - title: "Observer and admin may watch the membership feed"
    at: "Appendix B"
    basis: contradiction
    reason: |
      §8 has these two profiles read the feed, but their lists in Appendix B have no grant for it. cotalctl adds the grants of a watch.
  - title: "One operator signs several spaces"
    at: "§9"
    basis: judgment
    reason: |
      §9 gives each space its own operator. A space directory has one operator for all its spaces, as in v0.5, because they share a broker.
choices:
  - title: "Agents may call only the manager"
    at: "Appendix B"
    reason: |
      Our copy of Appendix B has lost the service's name in the grant for `ctl`. Agents get `ctl.manager.<id>`, the only service in §12.
  - title: "Agents cannot inspect DM and TASK"
    at: "Appendix B"
    reason: |
      Our copy of Appendix B has lost the list of streams for `STREAM.INFO`, which may include DM and TASK. Agents get it for CHAT, presence and
      channels, as in v0.5.
  - title: "Open names and settings come from v0.5"
    at: "§7, §8"
    reason: |
      The text does not name the subject `dinbox.<id>` or the bucket `cotal_members_<space>`. It also leaves most stream settings and the broker's
      version open. They follow v0.5, so that a space can be upgraded in place.
  - title: "An agent cannot confirm a durable copy"
    at: "§8, Appendix B"
    reason: |
      §8 has a member confirm each durable copy, but Appendix B has no grant to answer on the reader's inbox. It has none to delete the consumer
      of a presence watch either. cotalctl follows Appendix B, so the broker refuses both.
  - title: "The tools have system users"
    at: "§9"
    reason: |
      The text has no profile in the system account. cotalctl adds `claims-pusher` and `doctor`, to push accounts and to check the broker.
