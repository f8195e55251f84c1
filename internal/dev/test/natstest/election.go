package natstest

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// HastenElection makes one of some new servers stand for JetStream leader until there is one. By itself a server stands within its first
// second. If its peers are not connected by then, as on a busy machine, it waits four to nine seconds.
func HastenElection(t testing.TB, servers []*Server) {
	t.Helper()
	var groups []server.RaftNode
	for _, s := range servers {
		if group := metaGroup(s.Server); group != nil {
			groups = append(groups, group)
		}
	}
	if len(groups) == 0 {
		return
	}
	candidate := groups[rand.N(len(groups))] // no test may rely on who leads
	began := time.Now()
	next := began
	Until(t, "a JetStream leader", func() bool {
		if slices.ContainsFunc(groups, func(g server.RaftNode) bool { return g.State() == server.Leader }) {
			return true
		}
		if now := time.Now(); now.After(next) {
			_ = candidate.CampaignImmediately() // it fails only if the candidate has just won
			next = now.Add(300*time.Millisecond + now.Sub(began)/2)
		}
		return false
	})
}

// metaGroup returns the server's node of JetStream's meta group. The server exports the type, but no way to get it. The result is nil
// without clustered JetStream, or if a later server has other fields; its clusters then only start more slowly.
func metaGroup(s *server.Server) server.RaftNode {
	mu, nodes := field[sync.RWMutex](s, "rnMu"), field[map[string]server.RaftNode](s, "raftNodes")
	if mu == nil || nodes == nil {
		return nil
	}
	mu.RLock()
	defer mu.RUnlock()
	return (*nodes)["_meta_"]
}

func field[T any](s *server.Server, name string) *T {
	f := reflect.ValueOf(s).Elem().FieldByName(name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil
	}
	return (*T)(f.Addr().UnsafePointer())
}
