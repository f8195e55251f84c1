package aepd_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

func TestRestart(t *testing.T) {
	for _, n := range []int{1, 3} {
		s := aeptest.New(t, aeptest.Options{Servers: n})
		i := s.Serve()
		for _, name := range []string{"coder", "viewer", "on-call", "all"} {
			t.Log(i.Login(name).Name)
		}
		s.RestartServer(0)
		s.Creds("relay", "ledger", nil)
		s.Dial("emitter", "", map[string]any{"party": "x", "emits": []any{map[string]any{}}})
		i.Login("coder")
		s.Revoke("coder")
	}
}
