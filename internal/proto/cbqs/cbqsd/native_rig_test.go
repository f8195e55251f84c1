//go:build integration

package cbqsd_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// nativeGroupJSON is a group whose leases outlast a test.
const nativeGroupJSON = `{"start":1,"visibility_timeout_ms":20000,"max_visibility_ms":30000,"max_in_flight":8,"max_in_flight_per_holder":4,
	"max_attempts":3,"record_deadline_ms":600000}`

// nativeHolder has the credential that cotalctl cbqs creds makes of a grant.
type nativeHolder struct {
	native.Prefixes
	t     *testing.T
	space *cbqstest.Space
	grant *cbqs.Grant
	key   ed25519.PrivateKey
	jwt   string
	conn  *nats.Conn // opened on first use
}

func newNativeHolder(t *testing.T, s *cbqstest.Space, st *cbqstest.Stream, edit ...func(*cbqs.Grant)) *nativeHolder {
	t.Helper()
	g, key := st.Grant(edit...)
	return mintNativeHolder(t, s, g, key, st.Snapshot(), time.Now())
}

func mintNativeHolder(t *testing.T, s *cbqstest.Space, g *cbqs.Grant, key ed25519.PrivateKey, snapshot *cbqs.Snapshot, now time.Time) *nativeHolder {
	t.Helper()
	env := &space.Env{Context: t.Context(), Now: func() time.Time { return now }, Rand: rand.Reader, Notes: io.Discard}
	minted := natstest.Must(cbqsd.MintGrant(env, minting.Request{Dir: s.Dir}, g, snapshot))(t)
	h := &nativeHolder{Prefixes: native.PrefixesOf(cbqstest.Name, g), t: t, space: s, grant: g, key: key, jwt: minted.JWT}
	same(t, "inbox", h.Inbox, minted.Inbox)
	return h
}

func (h *nativeHolder) sign(nonce []byte) ([]byte, error) { return ed25519.Sign(h.key, nonce), nil }

func (h *nativeHolder) nats() *nats.Conn {
	h.t.Helper()
	if h.conn == nil {
		var err error
		h.conn, err = natstest.Dial(h.space.URL, nats.UserJWT(func() (string, error) { return h.jwt, nil }, h.sign), nats.CustomInboxPrefix(h.Inbox),
			nats.Timeout(cbqstest.Patience))
		natstest.OK(h.t, err)
		h.t.Cleanup(h.conn.Close)
	}
	return h.conn
}

// nativeAnswer is one message. Code is 0 unless it is an error.
type nativeAnswer struct {
	Code                      cbqs.Code
	Sequence, Lane, Remaining string
	Body                      string
	Lease                     string
}

// nativeInbox gives the messages of one subscription.
type nativeInbox struct {
	t   *testing.T
	sub *nats.Subscription
}

func (h *nativeHolder) subscribe(subject string) nativeInbox {
	h.t.Helper()
	sub := natstest.Must(h.nats().SubscribeSync(subject))(h.t)
	return nativeInbox{h.t, sub}
}

func (in nativeInbox) next() nativeAnswer {
	in.t.Helper()
	m := natstest.Must(in.sub.NextMsg(cbqstest.Patience))(in.t)
	code, _ := strconv.Atoi(m.Header.Get(native.HeaderErrorCode))
	return nativeAnswer{cbqs.Code(code), m.Header.Get(native.HeaderSequence), m.Header.Get(native.HeaderLane),
		m.Header.Get(native.HeaderRemaining), string(m.Data), m.Header.Get(native.HeaderLease)}
}

// send does not wait for the answer.
func (h *nativeHolder) send(method, body string) nativeInbox {
	h.t.Helper()
	in := h.subscribe(h.nats().NewInbox())
	natstest.OK(h.t, h.conn.PublishRequest(h.Do+"."+method, in.sub.Subject, []byte(body)))
	return in
}

func (h *nativeHolder) ask(method, body string) nativeAnswer {
	h.t.Helper()
	in := h.send(method, body)
	defer in.sub.Unsubscribe()
	return in.next()
}

// must sends a request and fails the test if it is refused.
func (h *nativeHolder) must(method, body string) nativeAnswer {
	h.t.Helper()
	a := h.ask(method, body)
	if a.Code != 0 {
		h.t.Fatalf("%s: got %s", method, a.Body)
	}
	return a
}

// waiting sends a request and returns once the plug-in has started it. It relies on a grant's requests starting in order.
func (h *nativeHolder) waiting(method, body string) nativeInbox {
	h.t.Helper()
	in := h.send(method, body)
	h.must("get-settings", "")
	return in
}

// setting changes one of the stream's settings.
func (h *nativeHolder) setting(name string, value uint64) {
	h.t.Helper()
	var now struct{ Settings map[string]uint64 }
	natstest.OK(h.t, json.Unmarshal([]byte(h.must("get-settings", "").Body), &now))
	now.Settings[name] = value
	body, _ := json.Marshal(now.Settings)
	h.must("set-settings", string(body))
}

func (a nativeAnswer) leaseJSON() string { return fmt.Sprintf(`{"lease":%q}`, a.Lease) }
