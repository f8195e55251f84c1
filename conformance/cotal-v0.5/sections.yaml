# The table of contents of the specification, by which citations are checked; and the decisions where it is open or contradicts itself.
document: Cotal Wire Specification
version: "0.5"
rows: true
sections:
  - id: "1"
    title: "Scope and terminology"
    accounted: true
  - id: "2"
    title: "Identity"
    accounted: true
  - id: "3"
    title: "Subject layout"
    accounted: true
  - id: "4"
    title: "Delivery modes"
    accounted: true
  - id: "5"
    title: "Envelopes"
    accounted: true
  - id: "6"
    title: "Presence and discovery"
    accounted: true
  - id: "7"
    title: "Channels"
    accounted: true
  - id: "8"
    title: "NATS + JetStream binding"
    accounted: true
  - id: "9"
    title: "NATS + JetStream security and authorization"
    accounted: true
  - id: "10"
    title: "Connection and onboarding"
    accounted: true
  - id: "11"
    title: "Versioning and extensibility"
    accounted: true
  - id: "12"
    title: "Conformance"
    accounted: true
  - id: "13"
    title: "Endpoint control surface (v0.4)"
    accounted: true
  - id: "13.1"
    title: "Lifecycle identity"
    accounted: true
  - id: "13.2"
    title: "Grammar"
    accounted: true
  - id: "13.3"
    title: "Envelope"
    accounted: true
  - id: "13.4"
    title: "Delivery contracts"
    accounted: true
  - id: "13.5"
    title: "Verbs"
    accounted: true
  - id: "13.6"
    title: "Composites"
    accounted: true
  - id: "13.7"
    title: "Contracts and discovery"
    accounted: true
  - id: "13.8"
    title: "Distributed guarantees"
    accounted: true
  - id: "13.9"
    title: "Authority boundary"
    accounted: true
  - id: "13.10"
    title: "Receipts and signing trust anchors"
    accounted: true
  - id: "13.11"
    title: "The hard cut"
    accounted: true
  - id: "13.12"
    title: "NATS + JetStream binding"
    accounted: true
  - id: "13.13"
    title: "Plane ownership (the sealed-scanner claim)"
    accounted: true
  - id: "13.14"
    title: "Conformance (control surface)"
    accounted: true
  - id: "14"
    title: "Workflow runs (v0.5)"
    accounted: true
  - id: "14.1"
    title: "Roles and identity"
    accounted: true
  - id: "14.2"
    title: "The language and its version"
    accounted: true
  - id: "14.3"
    title: "The run record"
    accounted: true
  - id: "14.4"
    title: "The step journal on the wire"
    accounted: true
  - id: "14.5"
    title: "Answers, notices, migrations"
    accounted: true
  - id: "14.6"
    title: "Driver grants"
    accounted: true
  - id: "14.7"
    title: "Conformance (workflow runs)"
    accounted: true
  - id: "A"
    title: "Reference implementation map"
    accounted: true
  - id: "B"
    title: "Profile ACLs"
    accounted: true
  - id: "C"
    title: "Normative references"
    accounted: true
  - id: "D"
    title: "Change log"
    accounted: true
decisions:
  Choice 1: "what the normative largest credential holds"
  Choice 2: "'*' in the endpoint and command positions"
  Choice 3: "exact arity of a grant that ends in '*'"
  Choice 4: "an agent's raw reads against mediation"
  Choice 5: "no direct get of contract artifacts for agents"
  Choice 6: "who reads the auth store raw"
  Choice 7: "the expected server count of a fan-out"
  Choice 8: "the margin over the largest CONNECT line"
  Choice 9: "what the 16 KiB gate measures"
  Choice 10: "goal progress per endpoint"
  Choice 11: "which credentials never expire"
  Choice 12: "run and takeover ids without '_'"
  Choice 13: "who may delete or weaken a protected store"
  Choice 14: "a run's records are a standing profile"
  Choice 15: "one account or two: topologies"
  Choice 16: "stored rows are parsed closed before use"
