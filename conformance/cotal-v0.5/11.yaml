section: "11"
title: "Versioning and extensibility"
sentences:
  - id: "11-001"
    digest: "9e68757cb9ec"
    must: MUST NOT
    words: "the version, not the text's date, decides compatibility"
    answers:
      - {client: "participant: advertises a version and no date", of: caller}
      - {test: cotal.TestOwnPresence}
  - id: "11-002"
    digest: "7d82ea55dd9c"
    must: never
    words: "the wire's version and the language's are independent"
    answers:
      - {test: cotal/journal.TestRunRecord}
      - {test: cotal/journal.TestStoredSpec}
      - {language: "a host that runs programs, which would advertise 0.5"}
  - id: "11-003"
    digest: "9be6ed8dd2cd"
    must: MUST
    words: "binding and version are agreed beforehand"
    answers:
      - {client: "operator: chooses the binding and version", of: service, stranger: "people agree on them outside any program"}
  - id: "11-004"
    digest: "81e4d2e8a0e1"
    must: MUST
    words: "the card announces the version"
    answers:
      - {client: "participant: advertises the version", of: caller}
      - {test: wire.TestPresence}
      - {test: cotal.TestOwnPresence}
  - id: "11-005"
    digest: "98a6ea13fa17"
    must: MUST
    words: "callers are upgraded before responders"
    answers:
      - {client: "caller: implements discovery protocol 2", of: caller}
      - {test: cotal.TestCalls}
      - {client: "operator: upgrades all callers first", of: service, stranger: "the operator decides the order of a deployment's upgrades"}
      - {test: cotal.TestEffectUnderEachProtocol}
  - id: "11-006"
    digest: "a26da15c8b33"
    must: only
    words: "the caller's half is released before the responder's"
    answers:
      - {test: cotal.TestCalls}
      - {client: "operator: upgrades callers before adding responders", of: service, stranger: "cotalctl never released a protocol 1 caller; the operator upgrades others"}
  - id: "11-007"
    digest: "514f79a7d01f"
    must: MUST
    words: "an unknown field is skipped and is no error"
    answers:
      - {client: "receiver: skips unknown fields", of: caller}
      - {test: wire.TestUnknownFields}
      - {test: wire/ep.TestRequestCheck}
      - {test: cotal.TestMessagesOfPeers}
      - {test: cotal.TestPresenceOfPeers}
      - {test: cotal.TestDeliveryClasses}
  - id: "11-008"
    digest: "c6ebfd012ede"
    must: MUST
    words: "version 1 stays compatible or gets a marker"
    answers:
      - {states: "binds a future specification"}
  - id: "11-009"
    digest: "67cc29b2496f"
    must: only
    words: "how the wire version changes"
    answers:
      - {states: "describes how the text is revised"}
  - id: "11-010"
    digest: "40158a580a0d"
    must: MUST
    words: "extensions use reverse-DNS names"
    answers:
      - {test: wire.TestParts}
      - {test: wire.TestValidateMessage}
      - {client: "extension author: names parts and meta keys", of: caller, stranger: "cotalctl defines no extension part and writes no meta key"}
