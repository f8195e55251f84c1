section: "D"
title: "Change log"
sentences:
  - id: "D-001"
    digest: "afc77e039c0a"
    must: never
    words: "the new record kinds of workflow runs"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-002"
    digest: "ddd02fee0e79"
    must: only
    words: "a migration is applied once"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-003"
    digest: "c48b68164f71"
    must: only
    words: "why a wrong instance could not be prevented before"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-004"
    digest: "8fa3c43d42d1"
    must: only
    words: "bind is optional, and the version stays"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-005"
    digest: "da8fad1d01fb"
    must: only
    words: "bind can narrow a request and grants nothing"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-006"
    digest: "f928f5fd320c"
    must: MUST
    words: "bind on the instance rail"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-007"
    digest: "9d5c755457ba"
    must: never
    words: "the reply's subject says who answered"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-008"
    digest: "3004137b9bb2"
    must: only
    words: "three related gaps"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-009"
    digest: "f644a9235823"
    must: only
    words: "what the effect read means"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-010"
    digest: "74be3c270d5f"
    must: only
    words: "an effect elsewhere counts as a write"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-011"
    digest: "a589647489e8"
    must: never
    words: "an error code does not tell whether a command ran"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-012"
    digest: "94d4104ec773"
    must: only
    words: "the responder reports the outcome"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-013"
    digest: "3571f103dd2a"
    must: only
    words: "the outcome belongs to replies; a caller has its own cases"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-014"
    digest: "45ad43f5be39"
    must: never
    words: "an unsent request has not run"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-015"
    digest: "659c0d542286"
    must: only
    words: "a request without responders has not run"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-016"
    digest: "2e03e4878b0e"
    must: Only
    words: "silence leaves the outcome unknown"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-017"
    digest: "7e7a45b2a9d8"
    must: never
    words: "a reply does not prove that the command ran"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-018"
    digest: "24a29597b3e8"
    must: only
    words: "what identifies a repeated request"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-019"
    digest: "7ecccc51aee7"
    must: never
    words: "the field effect needs a new discovery version"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-020"
    digest: "9afb9e796f36"
    must: only
    words: "what protects older clients"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-021"
    digest: "4348edc484fa"
    must: only
    words: "a caller refuses an unknown discovery version"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-022"
    digest: "1976bee256d7"
    must: only
    words: "an amendment changed the prose alone"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-023"
    digest: "7451979cde09"
    must: MUST NOT
    words: "the auth plane's rows left the retired rail"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-024"
    digest: "3b091856f3d3"
    must: only
    words: "the auth rail is no complete endpoint"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-025"
    digest: "0cd050e8064c"
    must: only
    words: "a retirement discovers the pools to clean"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-026"
    digest: "aa44de5e382b"
    must: ONLY
    words: "a retirement takes no hint about pools"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-027"
    digest: "84213429ff9a"
    must: never
    words: "why the hint was removed"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-028"
    digest: "1aff2ec315f2"
    must: only
    words: "the cleaner's grants cover the discovered pools"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-029"
    digest: "a0e3ba385f77"
    must: never
    words: "the order of an exchange's writes"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-030"
    digest: "89df721401e1"
    must: never
    words: "one root for each incarnation"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-031"
    digest: "1bee9a3bfe9f"
    must: only
    words: "the crash window of an exchange"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-032"
    digest: "231aa8d9f6f6"
    must: only
    words: "which logins are denied"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-033"
    digest: "e3165f8aff47"
    must: only
    words: "a root changes through a barrier"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-034"
    digest: "044a7ae2a4fc"
    must: ONLY
    words: "pool cleanup was split between two profiles"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-035"
    digest: "65f6340c8c59"
    must: never
    words: "a settled lease stays as it is"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-036"
    digest: "31c9f78723f4"
    must: never
    words: "what proves that work has finished"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-037"
    digest: "dfe1488ec6b7"
    must: never
    words: "the summary of the control surface"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-038"
    digest: "4592888130b9"
    must: only
    words: "the summary of its grants, barriers and stores"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-039"
    digest: "05809a6020ee"
    must: only
    words: "the user key is not the identity"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-040"
    digest: "3ffb79daf16f"
    must: only
    words: "early versions had no change control"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-041"
    digest: "237ab6b813fe"
    must: row
    words: "the amendment on lifecycles and admission"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-042"
    digest: "543bd7e235a3"
    must: row
    words: "a revision of the documentation"
    answers:
      - {states: "an entry of the change log"}
  - id: "D-043"
    digest: "60de69a6497d"
    must: row
    words: "live delivery moved to core subscriptions"
    answers:
      - {states: "an entry of the change log"}
