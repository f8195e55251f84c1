section: "13.11"
title: "The hard cut"
sentences:
  - id: "13.11-001"
    digest: "2364444d4452"
    must: only
    words: "old credentials reach dead subjects"
    answers:
      - {invariant: C130}
      - {test: wire.TestParseVectors}
      - {test: compile.TestSoleHolders}
      - {test: cutover.TestWholeMatricesAreDisjoint}
      - {script: cutover}
  - id: "13.11-002"
    digest: "1ad0732284ca"
    must: MUST
    words: "the old admin is minted anew and revoked"
    answers:
      - {row: OBSERVE-CHAT}
      - {row: ADMIN-DM-LIVE}
      - {row: ADMIN-ANYCAST-LIVE}
      - {invariant: C131}
      - {test: compile.TestAppendixB}
      - {test: issuers.TestClusterRotation}
      - {check: D024}
  - id: "13.11-003"
    digest: "e17ef71975c7"
    must: MUST
    words: "participants advertise the new protocol version"
    answers:
      - {test: wire.TestPresence}
      - {client: "participant: advertises the version", of: caller}
      - {test: cotal.TestOwnPresence}
