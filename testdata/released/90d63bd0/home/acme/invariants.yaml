# yaml-language-server: $schema=./contract.schema.json
# Audit rules of your own. Those of the base hold for your profiles too.

- code: X001                      # the kind has one writer
  kind: exclusive-write
  family: "$KV.{records.bucket}.com_example_build.>"
  by: [record-writer]
  severity: error
  cite: "§1 Builds"

- code: X002                      # token 3 of com_example.<space>.log.<buildId>.<line>, counted from 0
  kind: identity-token
  family: "{X}.log.>"
  tokens: {3: buildId}
  profiles: [builder]
  severity: error
  cite: "§2 Logs"
