endpoint: com.acme.jobs
commands:
- {name: assign, action: true, authz: [child, ledger]}
- {name: build, action: true}
- {name: render, pool: frames}
- report
