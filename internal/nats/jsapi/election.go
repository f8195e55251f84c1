package jsapi

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// Clustered reports whether a connection's server runs JetStream in a cluster, which may be electing a leader.
func Clustered(nc *nats.Conn) bool {
	enabled, _ := nc.ConnectedServerJetStream()
	return enabled && nc.ConnectedClusterName() != ""
}

// The beginnings of the requests that change nothing, and of those that have the same result if they arrive twice.
var (
	reads      = []string{"INFO", "STREAM.INFO.", "STREAM.LIST", "STREAM.NAMES", "STREAM.MSG.GET.", "CONSUMER.INFO.", "CONSUMER.LIST."}
	idempotent = []string{"STREAM.CREATE.", "STREAM.UPDATE.", "CONSUMER.CREATE.", "CONSUMER.DELETE."}
)

// How long an unanswered request waits before it is sent again. A write takes longer, because it may have to form a Raft group.
const (
	resendRead  = time.Second
	ResendWrite = 3 * time.Second
)

// resendAfter returns how long a request waits before it is sent again, or 0 if it must be sent only once.
func resendAfter(nc *nats.Conn, subject string) time.Duration {
	is := func(api string) bool { return strings.HasPrefix(subject, "$JS.API."+api) }
	switch {
	case slices.ContainsFunc(reads, is):
		return resendRead
	case slices.ContainsFunc(idempotent, is) && Clustered(nc):
		return ResendWrite
	}
	return 0
}

// FirstAnswer sends m with prefix before its subject, and returns the first answer. It repeats a request where that is safe, because a
// cluster silently drops requests while it elects a leader. The earlier requests stay open, so a slow server keeps the whole time of ctx.
func FirstAnswer(ctx context.Context, nc *nats.Conn, prefix string, m *nats.Msg) (*nats.Msg, error) {
	pause := resendAfter(nc, m.Subject)
	m = &nats.Msg{Subject: prefix + m.Subject, Header: m.Header, Data: m.Data}
	if pause == 0 {
		return nc.RequestMsgWithContext(ctx, m)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		reply *nats.Msg
		err   error
	}
	first := make(chan answer, 1)
	for {
		go func() {
			reply, err := nc.RequestMsgWithContext(ctx, m)
			select {
			case first <- answer{reply, err}:
			default:
			}
		}()
		select {
		case a := <-first:
			return a.reply, a.err
		case <-time.After(pause):
		}
	}
}
