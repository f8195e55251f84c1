# .github/workflows/access.yml
# Fails if a pull request opens new access, and posts the diff as a comment. See docs/review.md.
name: access
on: pull_request
permissions:
  contents: read
  pull-requests: write
jobs:
  access:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 2, persist-credentials: false} # the merge commit and its base
      - uses: YOUR-ORG/cotalctl@COMMIT
      - name: no new access
        run: cotalctl diff --git HEAD^ HEAD nats --no-new-access > "$RUNNER_TEMP/access.txt" 2>&1
      - name: summary
        if: always()
        run: |
          cd "$RUNNER_TEMP"
          tr '\r' ' ' < access.txt | sed 's/^/    /' > block.md
          { printf '### NATS access\n\n'; head -c 60000 block.md; } > access.md
          [ "$(wc -c < block.md)" -le 60000 ] || printf '\n\nCut short. Run the command for the rest.\n' >> access.md
          cat access.md >> "$GITHUB_STEP_SUMMARY"
      - name: comment
        if: always() && github.event.pull_request.head.repo.full_name == github.repository
        env:
          GH_TOKEN: ${{ github.token }}
          PR: ${{ github.event.number }}
        run: gh pr comment "$PR" --body-file "$RUNNER_TEMP/access.md"
