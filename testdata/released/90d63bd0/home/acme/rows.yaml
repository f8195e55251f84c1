# yaml-language-server: $schema=./contract.schema.json
# Rows of your own. None may reach a closed resource of the base, manage a stream or consumer of it, or give a profile of the base
# a subject of the base.

- id: BUILD-LOG
  profile: builder
  publish: "{X}.log.{buildId}.*"
  class: direct
  residuals: [LOG-FLOOD, REDIRECT-ACK, EXHAUST, HEADER-ORACLE, DEDUP-SQUAT, JUNK-TOKEN]
  cite: "§2 Logs"

- id: BUILD-LOG-READ
  profile: build-reader
  consume:
    durable: buildlogD
    verbs: [create, info, next]
  class: direct
  residuals: [REDIRECT-STORED, REDIRECT-STATUS, REDIRECT-API, EXHAUST]
  cite: "§2 Logs"

# Who makes the base's streams makes yours.
- id: PROV-BUILDLOG
  profile: provisioner
  stream:
    stream: BUILDLOG
    verbs: [create, info, update]
  class: mediated
  residuals: [STREAM-BODY, META, REDIRECT-API]
  cite: "§2 Logs"

- id: BUILD-STATUS
  profile: build-reader
  subscribe: "{X}.status.{buildId}.>"
  class: direct
  cite: "§3 Status"

- id: BUILD-STATUS-POST
  profile: builder
  publish: "{X}.status.{buildId}.done"
  class: direct
  cite: "§3 Status"
