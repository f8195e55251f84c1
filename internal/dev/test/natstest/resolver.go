package natstest

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// FullResolver is a server option that keeps accounts in a directory. It starts with the system account only; others must be pushed.
func FullResolver(t testing.TB) func(*server.Options) {
	t.Helper()
	return func(o *server.Options) {
		token := Must(o.AccountResolver.Fetch(o.SystemAccount))(t)
		dir := Must(server.NewDirAccResolver(t.TempDir(), 0, time.Minute, server.NoDelete))(t)
		if err := dir.Store(o.SystemAccount, token); err != nil {
			t.Fatal(err)
		}
		o.AccountResolver = dir
	}
}

// CacheResolver is a cluster option, used after [FullResolver], that gives the named server a cache resolver.
func CacheResolver(t testing.TB, name string) func(*server.Options) {
	t.Helper()
	return func(o *server.Options) {
		if o.ServerName != name {
			return
		}
		token := Must(o.AccountResolver.Fetch(o.SystemAccount))(t)
		cache := Must(server.NewCacheDirAccResolver(t.TempDir(), 0, time.Hour))(t)
		if err := cache.Store(o.SystemAccount, token); err != nil {
			t.Fatal(err)
		}
		o.AccountResolver = cache
	}
}
