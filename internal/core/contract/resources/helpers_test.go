package resources_test

import (
	"maps"
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// edited is a configuration with changes; nil takes a setting away.
func edited(config resources.Config, changes map[string]any) resources.Config {
	out := maps.Clone(config)
	for k, v := range changes {
		if out[k] = v; v == nil {
			delete(out, k)
		}
	}
	return out
}

func texts(changes []resources.Change) []string {
	out := []string{}
	for _, c := range changes {
		out = append(out, c.String())
	}
	return out
}

// one returns the only declared consumer that matches name.
func one(t *testing.T, s *resources.Space, account, stream, name string) *resources.Consumer {
	t.Helper()
	got := s.Recognize(account, stream, name)
	if len(got) != 1 {
		t.Fatalf("%s/%s: %d declared consumers, want 1", stream, name, len(got))
	}
	return &got[0]
}
