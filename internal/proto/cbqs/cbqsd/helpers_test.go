//go:build integration

package cbqsd_test

import (
	"io"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func same[T any](t testing.TB, what string, want, got T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func get(t testing.TB, client *http.Client, url string) (status int, body string) {
	t.Helper()
	response := natstest.Must(client.Get(url))(t)
	defer response.Body.Close()
	return response.StatusCode, string(natstest.Must(io.ReadAll(response.Body))(t))
}

func withVerbs(v cbqs.Verbs) func(*cbqs.Grant) { return func(g *cbqs.Grant) { g.Verbs = v } }

func withLanes(ids ...uint64) func(*cbqs.Grant) {
	return func(g *cbqs.Grant) { g.Lanes = cbqs.ScopeOf(ids...) }
}

func withGroup(id uint64) func(*cbqs.Grant) {
	return func(g *cbqs.Grant) { g.Groups = cbqs.ScopeOf(id) }
}

func replayFrom(sequence uint64) *cbqs.OpenSubscription {
	return specCursor(cbqs.AnyScope(), cbqs.At(sequence))
}
