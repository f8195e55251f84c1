package natstest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// loadAccounts logs each user in, and waits until the server has enabled JetStream for its account.
func loadAccounts(t testing.TB, n Node, users []Creds) {
	t.Helper()
	for _, user := range users {
		claims := Must(jwt.DecodeUserClaims(user.JWT))(t)
		account := cmp.Or(claims.IssuerAccount, claims.Issuer)
		awaitLogin(t, n, user).Close()
		Until(t, "JetStream for the account "+account, func() bool {
			return slices.ContainsFunc(Must(n.status())(t).jsz.AccountDetails, func(a *server.AccountDetail) bool { return a.Id == account })
		})
	}
}

// awaitLogin tries again, because a server ends a login that takes two seconds on a busy machine.
func awaitLogin(t testing.TB, n Node, user Creds) (nc *nats.Conn) {
	t.Helper()
	Await(t, func() string {
		var err error
		if nc, err = n.logIn(user); err != nil {
			return "a login: " + err.Error()
		}
		return ""
	})
	return nc
}

// writeThrough creates a stream on all members of a cluster, writes to it through each, and deletes it. The leader places a stream only on
// servers whose statistics it has.
func writeThrough(t testing.TB, cluster string, members []Node, user Creds) {
	t.Helper()
	var conns []*nats.Conn
	for _, n := range members {
		nc := awaitLogin(t, n, user)
		defer nc.Close()
		conns = append(conns, nc)
	}
	name := "NATSTEST_READY_" + cluster // also its subject
	config := nats.StreamConfig{Name: name, Replicas: min(len(members), server.StreamMaxReplicas), MaxBytes: 1024}
	awaitAnswer(t, conns[0], "$JS.API.STREAM.CREATE."+name, Must(json.Marshal(config))(t), 0)
	for _, nc := range conns {
		awaitAnswer(t, nc, name, nil, 0)
	}
	awaitAnswer(t, conns[0], "$JS.API.STREAM.DELETE."+name, nil, nats.JSErrCodeStreamNotFound)
	hasStream := func(a *server.AccountDetail) bool {
		return slices.ContainsFunc(a.Streams, func(s server.StreamDetail) bool { return s.Name == name })
	}
	for _, n := range members {
		Until(t, "the deletion of "+name, func() bool { return !slices.ContainsFunc(Must(n.status())(t).jsz.AccountDetails, hasStream) })
	}
}

// awaitAnswer repeats a JetStream request until it succeeds, or fails with the code that says that an earlier try has succeeded. A young
// cluster may drop a request or its answer, so the first tries are short.
func awaitAnswer(t testing.TB, nc *nats.Conn, subject string, body []byte, done nats.ErrorCode) {
	t.Helper()
	began := time.Now()
	Await(t, func() string {
		msg, err := nc.Request(subject, body, time.Second+time.Since(began)/2)
		if err != nil {
			return fmt.Sprintf("%s through %s: %v", subject, nc.ConnectedServerName(), err)
		}
		var answer struct{ Error *nats.APIError }
		OK(t, json.Unmarshal(msg.Data, &answer))
		if answer.Error != nil && (done == 0 || answer.Error.ErrorCode != done) {
			return fmt.Sprintf("%s through %s: %v", subject, nc.ConnectedServerName(), answer.Error)
		}
		return ""
	})
}
