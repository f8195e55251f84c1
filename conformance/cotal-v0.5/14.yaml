section: "14"
title: "Workflow runs (v0.5)"
sentences:
  - id: "14-001"
    digest: "e3d06058a70a"
    must: MUST
    words: "the language's specification is part of this section"
    answers:
      - {language: "all of it: programs, journal entries, resume, migration and fork"}
