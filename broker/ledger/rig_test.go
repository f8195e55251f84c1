package ledger_test

import (
	"errors"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var table = ledger.Table{
	{Pattern: "cred.*", Born: []string{"active"}, Moves: map[string][]string{"active": {"revoked"}}, Expires: true},
	{Pattern: "gate.*", Born: []string{"open"}, Moves: map[string][]string{"open": {"open", "frozen"}, "frozen": {"open"}}},
	{Pattern: "uid.>"},
	{Pattern: "never", Check: func(string, []byte, []byte) error { return errors.New("no") }},
	ledger.Intents("stage.*.intent"),
}

func errOf[T any](_ T, err error) error { return err }

func want(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func state(name string) map[string]string { return map[string]string{"state": name} }

func row(key, name string) ledger.Row { return ledger.Row{Key: key}.With(state(name)) }

func shape() jetstream.StreamConfig {
	return jetstream.StreamConfig{Name: "KV_b", Subjects: []string{"$KV.b.>"}, MaxMsgsPerSubject: 1, AllowMsgTTL: true}
}

// rig has a store whose reader and writer have only the grants listed in the package comment.
type rig struct {
	*ledger.Store
	t                     *testing.T
	js                    jetstream.JetStream
	admin, reader, writer *nats.Conn
}

func newRig(t *testing.T) *rig {
	t.Parallel()
	return rigOn(t, natstest.Start(t), 1)
}

func rigOn(t *testing.T, s *natstest.Server, replicas int) *rig {
	connect := func(pub ...string) *nats.Conn {
		return s.Connect(t, s.User(t, jwt.Permissions{Pub: jwt.Permission{Allow: pub}}), func(o *nats.Options) error {
			o.AllowReconnect = true
			return nil
		})
	}
	r := &rig{t: t, admin: connect(), reader: connect("$JS.API.STREAM.INFO.KV_b", "$JS.API.STREAM.MSG.GET.KV_b"), writer: connect("$KV.b.>")}
	config := shape()
	r.js, config.Replicas = must.Get(natstest.JetStream(r.admin)), replicas
	must.Get(r.js.CreateStream(t.Context(), config))
	r.Store = r.open()
	return r
}

func (r *rig) open(options ...ledger.OpenOption) *ledger.Store {
	return must.Get(ledger.Open(r.t.Context(), r.reader, "b", table, options...)).Writer(r.writer)
}

func (r *rig) writes() uint64 {
	return must.Get(r.js.Stream(r.t.Context(), "KV_b")).CachedInfo().State.LastSeq
}
