section: "14.2"
title: "The language and its version"
sentences:
  - id: "14.2-001"
    digest: "6169b0813fcc"
    must: never
    words: "the two versions do not affect each other"
    answers:
      - {states: "a consequence of the rule before"}
