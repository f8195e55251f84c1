section: "8.1"
title: "Trust per binding"
sentences:
  - id: "8.1-001"
    digest: "33e1405f16fd"
    must: RECOMMENDED
    words: "a token on the same machine"
    answers:
      - {client: "needs one unless --anonymous is given", of: service}
      - {test: internal/proto/aep/aepd.TestInstance}
  - id: "8.1-002"
    digest: "7a4a5d5dff94"
    must: REQUIRED
    words: "TLS and a token from other machines"
    answers:
      - {client: "refuses to listen without, unless --behind-proxy", of: service}
      - {script: aep_serve}
      - {test: internal/proto/aep/aepd.TestInstance}
  - id: "8.1-003"
    digest: "fc82a0d9e235"
    must: REQUIRED
    words: "control always needs a login"
    answers:
      - {client: "anonymous sockets neither send nor get commands", of: service}
      - {row: COMMAND}
      - {test: broker/aep/socket.TestSocket}
      - {test: internal/proto/aep/aepd.TestInstance}
  - id: "8.1-004"
    digest: "f718e77697a8"
    must: MAY
    words: "a token in the URL stays out of logs"
    answers:
      - {client: "accepts it, and logs no token", of: service}
      - {test: internal/proto/aep/aepd.TestInstance}
