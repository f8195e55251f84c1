package cotal_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestConnect(t *testing.T) {
	s := cotaltest.New(t, cotaltest.Options{})
	alice := s.Agent("alice", nil)
	if got := alice.Self().Principal().Actor; got != "alice" || alice.Space() != "main" {
		t.Errorf("got %s in %s", got, alice.Space())
	}
	if _, err := alice.Read(t.Context(), ep.Query{Of: ep.OfRoster}); ep.CodeOf(err) != ep.Unavailable {
		t.Errorf("without services: got %v", err)
	}
}
