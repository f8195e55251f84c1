title: AEP
note: |
  This is version 0.1. [The AEP endpoint](../docs/design/aep.md) explains the design.
departures:
  - title: "A NATS connection may carry commands"
    at: "AEP-0004 §4"
    basis: judgment
    reason: |
      AEP allows commands only on a WebSocket, because that is its one authenticated duplex binding. A NATS connection is authenticated and duplex
      too. A POST is not duplex, so a command by POST gets 403.
  - title: "A source may have unescaped letters"
    at: "AEP-0001 §5.1"
    basis: judgment
    reason: |
      The scheme, the escapes and the host of `source` are checked. Other letters pass unescaped, because adapters put vendors' session ids into
      it.
  - title: "Some events have no SSE id"
    at: "AEP-0003 §3.3"
    basis: judgment
    reason: |
      The specification gives every event of a session an `id:` field. It has none here if the session's name has a control character. A line
      break would forge fields, and no header could bring the id back.
  - title: "The roster covers all instances"
    at: "AEP-0003 §4.1"
    basis: judgment
    reason: |
      The specification's roster covers the connections of the answering endpoint. Here it covers all instances and native targets, because a
      session that is missing from it must mean `no-route`.
  - title: "The roster has only visible sessions"
    at: "AEP-0003 §4.1"
    basis: judgment
    reason: |
      The specification's roster has every claim. Here it lists only the sessions that the login may see, because a view may be limited to a party
      or session.
  - title: "The closing frame is bounded"
    at: "AEP-0003 §3.5"
    basis: judgment
    reason: |
      `closing` has at most the 1,000 latest positions, so that memory is bounded. It adds `truncated`, and `handled`, from which an emitter
      learns what to send again.
  - title: "Gemini CLI raises requests"
    at: "AEP-0002 Annex A.3"
    basis: judgment
    reason: |
      In the annex, Gemini CLI raises no `attention.requested`. Here `BeforeTool` of a tool that changes something raises one, because that hook
      can allow and deny.
  - title: "A resumed session gets a new name"
    at: "AEP-0002 §2, Annex A"
    basis: judgment
    reason: |
      The annex uses the agent's session id as the `session`. A session that is resumed after its end is `ID.2`, then `ID.3`, because
      `session.ended` cannot be repeated.
  - title: "Other hooks are not stored"
    at: "AEP-0002 Annex A"
    basis: judgment
    reason: |
      The annex turns other hooks into `x.claude-code.*` and `x.gemini-cli.*`. Here they are answered and not stored, because it gives neither
      their names nor their payloads.
  - title: "Requests of hooks are at most redacted"
    at: "AEP-0003 §9"
    basis: judgment
    reason: |
      The specification allows any capture ceiling for any category. For hooks, `attention` and `control` are at most `redacted`. A reader at
      `redacted` gets a `full` event without its text, and could approve nothing.
  - title: "Several instances are one target"
    at: "AEP-0004 §4"
    basis: judgment
    reason: |
      A relay delivers a command to one target. Here every instance with a waiting request of a hook session reads it. Together they are one
      target, because only one acknowledgement is stored.
choices:
  - title: "Ambiguous JSON is refused"
    at: "AEP-0001 §5"
    reason: |
      An event with duplicate keys, invalid UTF-8 or lone surrogates is refused, because two readers could see different events.
  - title: "An event has limits"
    at: "AEP-0001 §5"
    reason: |
      The specification leaves these open. An integer is at most 2^53-1, because JavaScript must read the same number. `data` has at most 128
      levels, because recursion needs a bound. A type has at most 255 bytes, because it is part of a subject.
  - title: "The checker accepts unregistered types"
    at: "AEP-0001 §5, §6"
    reason: |
      `aep check` accepts a core type that is not registered, because consumers must tolerate unknown types. It accepts an absent payload, because
      `data` is optional.
  - title: "A filter refuses only a final star"
    at: "AEP-0003 §6"
    reason: |
      Outside `type`, a filter refuses `*` only at the end of a string. AEP's fixtures refuse `claude*`, while its grammar allows any string.
  - title: "A missing version gets 426"
    at: "AEP-0003 §3.2"
    reason: |
      The specification does not cover a POST without `AEP-Version`. It gets 426, because that response's body says what to send.
  - title: "A session's events claim it"
    at: "AEP-0004 §4"
    reason: |
      AEP does not say how a connection claims a session. Its client libraries declare no sessions in `hello`, so sending a session's event claims
      it. They send commands with the role `consumer`, so that role may send them.
  - title: "A repeated subscription id replaces the subscription"
    at: "AEP-0003 §6.5"
    reason: |
      The specification does not cover this case, and no code in its closed set of errors describes it.
  - title: "An unreachable broker is limit-exceeded"
    at: "AEP-0003 §6.5"
    reason: |
      A subscription gets `limit-exceeded` after 15 s of retries. The closed set of codes has none for an unreachable broker, and a refusal must
      not close the socket.
  - title: "A socket can replay without live events"
    at: "AEP-0003 §5, §6.5"
    reason: |
      The specification has `live=0` only for SSE. `subscribe` also accepts `"live": false`, so that a client can read history without guessing
      its end.
  - title: "A client may resume from a cursor"
    at: "AEP-0003 §7"
    reason: |
      The specification resumes by session, so a client misses the sessions that began while it was away. cotalctl also accepts a position in the
      whole log.
