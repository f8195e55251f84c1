# The table of contents of CIP-39, by which the citations of the contract are checked. Only §19 has a sheet: its ten clauses cover
# the other sections, and its items A to J are the obligations that no client can observe.
document: "CIP-39: Cowboy Queue System"
version: "2"
items: true
sections:
  - {id: "1", title: "Terms"}
  - {id: "2", title: "Trust model"}
  - {id: "3", title: "Architecture"}
  - {id: "4", title: "Chain objects"}
  - {id: "4.1", title: "ProviderRecordV2"}
  - {id: "4.2", title: "StreamRecordV2"}
  - {id: "4.3", title: "CbqsAccountV2"}
  - {id: "4.4", title: "Application migration"}
  - {id: "5", title: "Chain instructions"}
  - {id: "5.1", title: "The provider’s close"}
  - {id: "6", title: "Billing"}
  - {id: "6.1", title: "Settlement"}
  - {id: "6.2", title: "Solvency, and what the broker refuses"}
  - {id: "6.3", title: "Creation charge, and the write-off"}
  - {id: "7", title: "Authorization"}
  - {id: "8", title: "Lanes"}
  - {id: "9", title: "Records and delivery"}
  - {id: "9.1", title: "Producer retries and duplicates"}
  - {id: "9.2", title: "Consumer groups"}
  - {id: "10", title: "Durability and checkpoints"}
  - {id: "11", title: "Transport and flow control"}
  - {id: "11.1", title: "Frames"}
  - {id: "11.2", title: "Subscriptions and credit"}
  - {id: "11.3", title: "Replay"}
  - {id: "11.4", title: "Dialing policy"}
  - {id: "12", title: "Retention"}
  - {id: "13", title: "Broker-side stream settings"}
  - {id: "14", title: "Typed errors"}
  - {id: "15", title: "Parameters and bounds"}
  - {id: "15.1", title: "State-I/O reservations and metered cost"}
  - {id: "16", title: "Chain events"}
  - {id: "17", title: "Operational surface"}
  - {id: "18", title: "Activation and removed surface"}
  - {id: "19", title: "Conformance", accounted: true}
