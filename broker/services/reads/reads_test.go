package reads_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestReads(t *testing.T) {
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services(reads.Start)
	a := s.Agent("alice", map[string]any{"capabilities": []any{map[string]any{"endpoint": "com.acme", "commands": []any{map[string]any{"name": "x", "class": "journal", "targets": []any{"none"}}}}},
		"readers": []any{map[string]any{"events": map[string]any{"endpoint": "com.acme", "gid": "g", "n": "0", "topic": "a.>"}}}})
	for _, q := range []ep.Query{{Of: "grants"}, {Of: "mapping", Name: a.Self().ID}, {Of: "record", Name: "svc.a.>"}, {Of: "artifact", Name: ep.Digest(nil)},
		{Of: "results", Name: "a.dec." + a.Self().Tokens() + ".x", WaitMs: 700}} {
		for _, item := range cotaltest.Must(a.Read(t.Context(), q))(t).Items {
			t.Logf("%s", item.Data)
		}
	}
}
