package cotaltest

import (
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// InstanceOf returns the id of the instance that a credential file is for.
func (s *Space) InstanceOf(file []byte) string {
	s.t.Helper()
	return Must(creds.Parse(file))(s.t).Users[1].Tag("instance")
}

// DialInstance connects as any incarnation of an endpoint with an action, even one that no ledger knows or evicts.
func (s *Space) DialInstance(account, endpoint string, self ep.Incarnation) *nats.Conn {
	s.t.Helper()
	return s.Dial("endpoint-serve", account, map[string]any{"endpoint": endpoint, "instance": self.Instance, "timers": true,
		"epoch": strconv.FormatUint(self.Epoch, 10), "commands": []any{map[string]any{"name": "any", "class": "journal", "action": true}}})
}
