package natstest

import (
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// StartCluster runs n servers, n1 and so on, that form the cluster "test" with one operator, and returns when they are ready.
func StartCluster(t testing.TB, n int, edit ...func(*server.Options)) []*Server {
	t.Helper()
	return StartSupercluster(t, []Cluster{{Name: "test", Size: n}}, edit...)[0]
}

// StartSupercluster runs several clusters with one operator, joined by gateways. It returns the servers by cluster once they are ready.
// edit runs for each server after its names and ports are set.
//
// If edit gives a server another resolver, as FullResolver does, no account is loaded and no stream is written. Call [AwaitReady] once
// the servers have an account.
func StartSupercluster(t testing.TB, clusters []Cluster, edit ...func(*server.Options)) [][]*Server {
	t.Helper()
	// By default gateways connect only after a second.
	server.SetGatewaysSolicitDelay(100 * time.Millisecond)
	o := newOperator(t)
	app := o.account(t, "APP")
	users := []Creds{app.User(t, jwt.Permissions{})}
	out := make([][]*Server, len(clusters))
	for _, at := range layOut(t, clusters) {
		s := o.start(t, app, append([]func(*server.Options){at.apply}, edit...)...)
		out[at.cluster] = append(out[at.cluster], s)
		if s.options.AccountResolver != o.resolver || s.options.TLSHandshakeFirst { // the latter requires TLS even without a socket
			users = nil
		}
	}
	all := slices.Concat(out...)
	HastenElection(t, all)
	AwaitReady(t, all, users...)
	return out
}

// WantCurrent fails the test unless a stream or consumer has two replicas beside its leader, both current.
func WantCurrent(t testing.TB, what string, c *nats.ClusterInfo) {
	t.Helper()
	current := 0
	if c != nil {
		for _, r := range c.Replicas {
			if r.Current {
				current++
			}
		}
	}
	if current != 2 {
		t.Errorf("%s: %d replicas beside its leader are current, want 2: %+v", what, current, c)
	}
}
