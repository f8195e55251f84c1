policy: store
accounts: [APP]
streams:
  JOBS: {subjects: jobs.>}
profiles:
  gate: {as_found: {proxy_required: true, publish: {allow: [gate.open]}}}
  sign: {as_found: {no_password: true, publish: {allow: [sign.alive]}}}
  lamp: {expires: 36500d, subscribe: news, connection_types: mqtt}
  app:
    inbox: shared
    use: [{publish: jobs.>}, {stream: CACHE, do: [read, create]}]
    at_most:
      publish: {allow: [jobs.>, news, $JS.>], deny: [jobs.secret]}
      allow_responses: {max: 2, expires: 1m}
users:
  gate: {gate: {login: gate}}
  sign: {sign: {login: sign}}
  lamp: [lamp]
  app: {app: {login: APP_KEY}}
