# yaml-language-server: $schema=./contract.schema.json
# Streams, buckets and consumers of your own. Keys that are not given take the broker's own defaults.

streams:
  BUILDLOG:
    name: "com_example_buildlog_{space}"
    subjects: ["{X}.log.>"]
    account: space
    max_bytes: 8MiB
    deny_delete: true
    protect: [deny_delete]        # never weakened by provisioning
    update: true                  # provisioning may change the rest
    cite: "§2 Logs"

consumers:
  buildlogD:
    name: "buildlog_{buildId}"
    stream: BUILDLOG
    filter: "{X}.log.{buildId}.>"
    pull: true
    ack: none
    ephemeral: true
    inactive_threshold: 60s
    unique: "the build is the only part"
    cite: "§2 Logs"
