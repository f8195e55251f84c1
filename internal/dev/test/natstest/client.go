package natstest

import (
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// Dial is nats.Connect with Patience in place of the library's two seconds. It repeats a login whose verdict was overtaken by the server's
// first PING. That happens by chance to the refusals that take two seconds, and on a busy machine to any login.
func Dial(url string, opts ...nats.Option) (nc *nats.Conn, err error) {
	const attempts = 5
	for range attempts {
		nc, err = nats.Connect(url, append([]nats.Option{nats.Timeout(Patience)}, opts...)...)
		if !natserr.SlowLogin(err) {
			break
		}
	}
	return nc, err
}

// JetStream is jetstream.New with Patience in place of the library's five seconds.
func JetStream(nc *nats.Conn) (jetstream.JetStream, error) {
	return jetstream.New(nc, jetstream.WithDefaultTimeout(Patience))
}

// LegacyJetStream is [JetStream] for the library's older API.
func LegacyJetStream(nc *nats.Conn, opts ...nats.JSOpt) (nats.JetStreamContext, error) {
	return nc.JetStream(append([]nats.JSOpt{nats.MaxWait(Patience)}, opts...)...)
}
