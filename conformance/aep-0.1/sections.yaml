# The table of contents of AEP-0003, by which the citations of the contract are checked. Sections 10 and 11 bind nobody.
document: Agent Event Protocol
version: "0.1"
markdown: true
advice: true
companions: [AEP-0001, AEP-0004]
sections:
  - {id: "1", title: "Binding classes and lifecycle surface", accounted: true}
  - {id: "2", title: "Frames versus Events (WebSocket vocabulary)", accounted: true}
  - {id: "3", title: "Binding specifications"}
  - {id: "3.1", title: "JSONL (stdio / file)", accounted: true}
  - {id: "3.2", title: "HTTP POST (emit)", accounted: true}
  - {id: "3.3", title: "SSE (consume)", accounted: true}
  - {id: "3.4", title: "HTTP discovery document", accounted: true}
  - {id: "3.5", title: "WebSocket (duplex)", accounted: true}
  - {id: "4", title: "The `hello` exchange (WS)", accounted: true}
  - {id: "4.1", title: "The `roster` frame (WS)", accounted: true}
  - {id: "5", title: "Replay buffers", accounted: true}
  - {id: "6", title: "The `attr-match` filter dialect", accounted: true}
  - {id: "6.1", title: "Grammar"}
  - {id: "6.2", title: "Matching rules", accounted: true}
  - {id: "6.3", title: "Examples (non-normative)"}
  - {id: "6.4", title: "Capture ceiling at subscribe", accounted: true}
  - {id: "6.5", title: "Subscription frames (WS)", accounted: true}
  - {id: "7", title: "Resume contract (all consuming bindings)", accounted: true}
  - {id: "8", title: "Identity, authentication, and backpressure"}
  - {id: "8.1", title: "Trust per binding", accounted: true}
  - {id: "8.2", title: "Identity layers", accounted: true}
  - {id: "8.3", title: "Identity document (`experimental`)"}
  - {id: "8.4", title: "Backpressure", accounted: true}
  - {id: "9", title: "Adapter conformance guidance and capture redaction", accounted: true}
  - {id: "10", title: "Conformance surfaces owed by this document"}
  - {id: "11", title: "Security considerations"}
