# testdata/released/README.md says how to make a release.
name: release
on:
  push:
    tags: ["v*"]
permissions: {}
defaults:
  run:
    shell: bash
jobs:
  test:
    uses: ./.github/workflows/test.yml
    with: {slow: true}
    permissions:
      contents: read
  release:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: write # to publish the release
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # make release builds from a clone of this checkout
          persist-credentials: false
      - uses: ./.github/actions/go
        with: {cache: "false"} # the archives must not depend on what another run has stored
      - run: make build
      - name: compare the tag with the version
        run: |
          printed=$(bin/cotalctl --version)
          if [ "$printed" != "cotalctl ${GITHUB_REF_NAME#v}" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but the program prints $printed"
            exit 1
          fi
      - name: take the notes from the changelog
        run: |
          version=${GITHUB_REF_NAME#v}
          # Relative links must lead to the files of this tag.
          files=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          awk -F '[ ,]' -v version="$version" '/^## / {inside = ($2 == version); next} inside' CHANGELOG.md |
            sed -E "s|\]\(([^):]+)\)|]($files/\1)|g" > "$RUNNER_TEMP/notes.md"
          if ! grep -q '[^[:space:]]' "$RUNNER_TEMP/notes.md"; then
            echo "::error::CHANGELOG.md has no section for $version"
            exit 1
          fi
          echo "Before you upgrade, follow [the steps for your version]($files/docs/upgrade.md)." >> "$RUNNER_TEMP/notes.md"
      - run: make release
      - name: verify the checksums
        working-directory: dist
        run: sha256sum --check --strict SHA256SUMS
      - name: publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          flags=(--verify-tag --title "cotalctl ${GITHUB_REF_NAME#v}" --notes-file "$RUNNER_TEMP/notes.md")
          [[ $GITHUB_REF_NAME != *-* ]] || flags+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" dist/*
