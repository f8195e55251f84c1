//go:build integration

package cbqsd_test

// The conform_*_test.go files check the broker against CIP-39 from outside, as a third-party client would: they see frames, probes and the
// chain.

import (
	"crypto/ed25519"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// specVisibility is the visibility timeout of a lease. It is so long that only advancing the test's clock expires a lease.
const specVisibility = 5 * time.Minute

type specBroker struct {
	*cbqstest.Space
	server *cbqstest.Instance
}

// newSpecBroker starts a space and its writer. The names of the parameters lack "cbqs.".
func newSpecBroker(t *testing.T, params map[string]uint64, edit ...func(*cbqstest.Config)) *specBroker {
	t.Helper()
	t.Parallel()
	b := &specBroker{Space: cbqstest.New(t, cbqstest.Options{})}
	all := map[string]uint64{"visibility_ms": 900_000, "session_handshake_timeout_ms": 60_000}
	maps.Copy(all, params)
	for name, value := range all {
		b.SetParam("cbqs."+name, value)
	}
	b.server = b.Serve(edit...)
	return b
}

// specStream is a new stream, with a session that may do everything.
type specStream struct {
	*specSession
	*cbqstest.Stream
	broker *specBroker
}

func (b *specBroker) stream(t *testing.T) *specStream {
	t.Helper()
	st := b.Stream(t)
	return &specStream{b.connect(t).open(st.Grant()), st, b}
}

// run is a subtest with a stream of its own. Subtests run in turn, so each may move the clock.
func (b *specBroker) run(t *testing.T, name string, f func(*testing.T, *specStream)) {
	t.Run(name, func(t *testing.T) { f(t, b.stream(t)) })
}

// stranger opens a session of a new holder on the stream's connection.
func (st *specStream) stranger(edit ...func(*cbqs.Grant)) *specSession {
	st.t.Helper()
	return st.open(st.Grant(edit...))
}

// again opens a session of the first holder with another grant.
func (st *specStream) again(edit ...func(*cbqs.Grant)) *specSession {
	st.t.Helper()
	return st.open(st.GrantTo(st.key, edit...))
}

// specConn keeps each frame until a test asks for it.
type specConn struct {
	t    *testing.T
	raw  *cbqstest.Raw
	kept []cbqs.ServerFrame
}

func (b *specBroker) connect(t *testing.T) *specConn { return &specConn{t: t, raw: b.server.Raw(t)} }

func (c *specConn) wait(wanted func(cbqs.ServerFrame) bool) cbqs.ServerFrame {
	c.t.Helper()
	for i := 0; ; i++ {
		if i == len(c.kept) {
			c.kept = append(c.kept, c.raw.Next())
		}
		f := c.kept[i]
		if e, ok := f.(*cbqs.ErrorFrame); ok {
			c.checkError(e.Err)
		}
		if wanted(f) {
			c.kept = slices.Delete(c.kept, i, i+1)
			return f
		}
	}
}

// checkError checks an error against §14: it has a known code, and details only where CIP-39 defines them.
func (c *specConn) checkError(e cbqs.Error) {
	c.t.Helper()
	detailed := slices.Contains([]cbqs.Code{cbqs.CursorTooOld, cbqs.GroupConfigInvalid, cbqs.SettingsInvalid}, e.Code)
	if !e.Code.Known() || detailed != (len(e.Details) > 0) {
		c.t.Errorf("%v with the details %q", &e, e.Details)
	}
}

// answer waits for the frame that names a request.
func (c *specConn) answer(request cbqs.ID) cbqs.ServerFrame {
	c.t.Helper()
	return c.wait(func(f cbqs.ServerFrame) bool {
		switch f := f.(type) {
		case *cbqs.SessionChallenge:
			return f.RequestID == request
		case *cbqs.SessionOpened:
			return f.RequestID == request
		case *cbqs.Response:
			return f.RequestID == request
		case *cbqs.ErrorFrame:
			return f.RequestID != nil && *f.RequestID == request
		}
		return false
	})
}

// ended waits until the broker ends a session or a subscription with a code, unasked.
func (c *specConn) ended(code cbqs.Code) *cbqs.Error {
	c.t.Helper()
	return &c.wait(func(f cbqs.ServerFrame) bool { return specCode(f) == code }).(*cbqs.ErrorFrame).Err
}

func (c *specConn) present(g *cbqs.Grant) cbqs.ServerFrame {
	c.t.Helper()
	f := &cbqs.OpenSession{RequestID: cbqstest.NewID(), Grant: *g}
	c.raw.Send(f)
	return c.answer(f.RequestID)
}

// prove presents a good grant and returns the proof, not yet sent.
func (c *specConn) prove(g *cbqs.Grant, key ed25519.PrivateKey) cbqs.Proof {
	c.t.Helper()
	p := natstest.Must(g.Prove(key, specAs[*cbqs.SessionChallenge](c.t, c.present(g))))(c.t)
	return p
}

func (c *specConn) complete(p cbqs.Proof) cbqs.ServerFrame {
	c.t.Helper()
	f := &cbqs.CompleteSession{RequestID: cbqstest.NewID(), Proof: p}
	c.raw.Send(f)
	return c.answer(f.RequestID)
}

func (c *specConn) open(g *cbqs.Grant, key ed25519.PrivateKey) *specSession {
	c.t.Helper()
	opened := specAs[*cbqs.SessionOpened](c.t, c.complete(c.prove(g, key)))
	return &specSession{c, opened.SessionID, opened.SnapshotHeight, g, key}
}

// try returns the code with which the broker refuses a grant: 0 if it sends a challenge.
func (c *specConn) try(g *cbqs.Grant, _ ed25519.PrivateKey) cbqs.Code {
	c.t.Helper()
	return specCode(c.present(g))
}

func specCode(f cbqs.ServerFrame) cbqs.Code {
	if e, ok := f.(*cbqs.ErrorFrame); ok {
		return e.Err.Code
	}
	return 0
}

func specAs[T any](t *testing.T, v any) T {
	t.Helper()
	got, ok := v.(T)
	if !ok {
		t.Fatalf("got %T %+v, want %T", v, v, got)
	}
	return got
}

func specOneOf(t *testing.T, what string, got cbqs.Code, want ...cbqs.Code) {
	t.Helper()
	if !slices.Contains(want, got) {
		t.Errorf("%s: got %v, want one of %v", what, got, want)
	}
}

func specMS(d time.Duration) uint64 { return uint64(d.Milliseconds()) }
