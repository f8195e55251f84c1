# With go-version-file, setup-go would install the exact version in go.mod, which lacks the later security fixes of Go.
name: Install Go
description: Installs the newest patch release of the Go version in go.mod.
inputs:
  cache:
    description: Set to false to neither read nor write the cache of modules and builds.
    default: "true"
runs:
  using: composite
  steps:
    - id: module
      shell: bash
      run: awk -F '[ .]' '$1 == "go" {printf "go=%d.%d\n", $2, $3}' go.mod >> "$GITHUB_OUTPUT"
    - uses: actions/setup-go@v7
      with:
        go-version: ${{ steps.module.outputs.go }}
        check-latest: true
        cache: ${{ inputs.cache }}
        cache-dependency-path: "**/go.sum"
