package natstest

import (
	"fmt"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// The JetStream limits of a server that sets none. By default it would derive them from the machine's free disk and memory. They allocate
// nothing.
const (
	maxStore  int64 = 64 << 30
	maxMemory int64 = 4 << 30
)

// Limited puts storage limits first in the block "jetstream: {" of a configuration. Limits that the block already has take precedence.
func Limited(config string) string {
	const block = "jetstream: {"
	return strings.Replace(config, block, fmt.Sprintf("%s max_file_store: %d, max_memory_store: %d,", block, maxStore, maxMemory), 1)
}

// startLimited starts a server with storage limits. It then takes them out of the server's options again, because a reload from a file
// without them would be refused. JetStream keeps the limits that it started with.
func startLimited(s *server.Server, opts *server.Options) {
	const unset = -1
	if opts.JetStreamMaxStore == unset {
		opts.JetStreamMaxStore = maxStore
		defer func() { opts.JetStreamMaxStore = unset }()
	}
	if opts.JetStreamMaxMemory == unset {
		opts.JetStreamMaxMemory = maxMemory
		defer func() { opts.JetStreamMaxMemory = unset }()
	}
	s.Start()
}
