package natstest

import (
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// Dial is nats.Connect with Patience in place of the library's two seconds.
func Dial(url string, opts ...nats.Option) (*nats.Conn, error) {
	return nats.Connect(url, append([]nats.Option{nats.Timeout(Patience)}, opts...)...)
}

// JetStream is jetstream.New with Patience in place of the library's five seconds.
func JetStream(nc *nats.Conn) (jetstream.JetStream, error) {
	return jetstream.New(nc, jetstream.WithDefaultTimeout(Patience))
}

// LegacyJetStream is [JetStream] for the library's older API.
func LegacyJetStream(nc *nats.Conn, opts ...nats.JSOpt) (nats.JetStreamContext, error) {
	return nc.JetStream(append([]nats.JSOpt{nats.MaxWait(Patience)}, opts...)...)
}
