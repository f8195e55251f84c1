# The dependencies age without any commit, so these jobs run each week. CONTRIBUTING.md says how to support a new nats-server.
name: dependencies
on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
env:
  CGO_ENABLED: "0" # as in a release
jobs:
  modules:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: ./.github/actions/go
      - name: look for known vulnerabilities
        run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
      - name: list the outdated modules
        if: ${{ !cancelled() }}
        run: |
          format='{{if and .Update (not .Indirect)}}- {{.Path}} {{.Version}} has the update {{.Update.Version}}{{end}}'
          go list -m -u -f "$format" all | tee -a "$GITHUB_STEP_SUMMARY"

  latest:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-go@v7
        with: {go-version: stable, check-latest: true, cache: false}
      - name: test with the latest nats-server, jwt and nkeys
        run: LATEST=1 SLOW=1 bash .ci/run newest
      - if: failure()
        uses: actions/upload-artifact@v7
        with: {name: latest-logs, path: bin/ci, retention-days: 7}
