// Package leaftest puts a leaf link with a small max_payload between a client and its JetStream. Start in leaftest.go.
package leaftest

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// MaxPayload is that of both servers.
const MaxPayload = 16 << 10

// Link is a hub with one stream, and a leaf node that passes on $JS.API.
type Link struct {
	Hub nats.JetStreamContext
	Far *nats.Conn // a client of the leaf node

	t      testing.TB
	stream string
	leaf   *natstest.Server
	id     uint64 // of the first leaf node connection
}

// Start returns once the stream answers over the link.
func Start(t testing.TB, stream nats.StreamConfig) *Link {
	t.Helper()
	ofHub := options("hub")
	ofHub.JetStream = true
	ofHub.StoreDir = t.TempDir()
	natstest.LeafListener(ofHub)
	hub := natstest.Run(t, ofHub)

	address := fmt.Sprint("127.0.0.1:", natstest.Must(hub.Varz(nil))(t).LeafNode.Port)
	ofLeaf := options("leaf")
	ofLeaf.LeafNode.Remotes = []*server.RemoteLeafOpts{{URLs: []*url.URL{{Scheme: "nats-leaf", Host: address}}}}
	l := &Link{t: t, stream: stream.Name, leaf: natstest.Run(t, ofLeaf)}
	l.Far = connect(t, l.leaf)
	l.Hub = natstest.Must(natstest.LegacyJetStream(connect(t, hub)))(t)
	natstest.Must(l.Hub.AddStream(&stream))(t)
	natstest.Until(t, "an answer over the link", l.answers)
	l.id = l.connection()
	return l
}

func options(name string) *server.Options {
	return &server.Options{ServerName: name, Host: "127.0.0.1", Port: -1, NoSigs: true, NoLog: true, MaxPayload: MaxPayload,
		JsAccDefaultDomain: map[string]string{server.DEFAULT_GLOBAL_ACCOUNT: ""}}
}

func connect(t testing.TB, s *natstest.Server) *nats.Conn {
	nc := natstest.Must(natstest.Dial(s.URL()))(t)
	t.Cleanup(nc.Close)
	return nc
}

func (l *Link) answers() bool {
	_, err := l.Far.Request("$JS.API.STREAM.INFO."+l.stream, nil, natstest.Patience)
	return err == nil
}

// connection returns the id of the leaf node connection, or 0.
func (l *Link) connection() uint64 {
	for _, remote := range natstest.Must(l.leaf.Leafz(nil))(l.t).Leafs {
		return remote.ID
	}
	return 0
}

// Fill stores one message on each of n subjects, and returns those. format has a verb for their number.
func (l *Link) Fill(format string, n int) (subjects []string) {
	l.t.Helper()
	for i := range n {
		subjects = append(subjects, fmt.Sprintf(format, i))
		natstest.Must(l.Hub.Publish(subjects[i], nil))(l.t)
	}
	return subjects
}

// WantSpared checks that the link has never closed. As a control, it then closes it by asking for all subjects of the stream.
func (l *Link) WantSpared() {
	l.t.Helper()
	if !l.answers() || l.connection() != l.id {
		l.t.Fatal("the leaf node has closed its connection")
	}
	inbox := natstest.Must(l.Far.SubscribeSync(l.Far.NewInbox()))(l.t)
	natstest.OK(l.t, l.Far.PublishRequest("$JS.API.STREAM.INFO."+l.stream, inbox.Subject, []byte(`{"subjects_filter":">"}`)))
	natstest.Until(l.t, "the whole list to close the link", func() bool { return l.connection() != l.id })
}
