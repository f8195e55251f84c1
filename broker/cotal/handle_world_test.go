package cotal_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

var (
	untargeted      = wire.EndpointCommand{Class: wire.ClassEphemeral, Rails: []string{"one"}, Targets: []string{wire.Untargeted}}
	billingCommands = wire.Registry{billing.Endpoint: {"charge": untargeted, "refund": untargeted, "wipe": untargeted,
		"stop": {Class: wire.ClassEphemeral, Rails: []string{"one"}, Targets: []string{"handle"}}}}
)

// member is an active lifecycle with its root.
type member struct {
	wire.Holder
	root cotal.Credential
}

// handleWorld has the signers acme and ann. acme has given Ann the handle acme.parent, and Ann has passed a part of it on to Ben
// as ann.child.
type handleWorld struct {
	*world
	ann, ben      member
	parent, child []byte
	serving       cotal.Credential // the billing instance's credential
	issued        []cotal.Access
}

func newHandleWorld(t *testing.T) (*handleWorld, *pt.Process) {
	t.Parallel()
	w := &handleWorld{world: &world{Rig: pt.New(t, "split")}}
	p := w.Start(t)
	w.withHandles(t, p)
	return w, p
}

func (w *handleWorld) admit(t testing.TB, p *pt.Process, op, actor string) member {
	h := natstest.Must(p.Activate(p.Ctx, opID(op), wire.Principal{Owner: "local", Actor: actor}, cotal.Params{}))(t)
	return member{h, natstest.Must(p.MintRoot(p.Ctx, h, 1, w.Now().Add(50*time.Minute)))(t)}
}

func (w *handleWorld) withSigners(t testing.TB, p *pt.Process) {
	w.doomed, w.issued = nil, nil
	w.ann, w.ben = w.admit(t, p, "ann", "ann"), w.admit(t, p, "ben", "ben")
	natstest.Must(p.AddSigner(p.Ctx, w.anchor("acme", "com.acme")))(t)
	natstest.Must(p.AddSigner(p.Ctx, w.anchor("ann", "local.ann")))(t)
	w.parent = signAs(t, "acme", w.draft("acme", "parent", w.ann), `{"name":"charge"}`, `{"name":"charge"},{"name":"refund"}`)
	w.child = w.childWith(t, "ann")
}

func (w *handleWorld) withHandles(t testing.TB, p *pt.Process) {
	w.withSigners(t, p)
	natstest.OK(t, p.RegisterHandle(p.Ctx, [][]byte{w.parent}))
	natstest.OK(t, p.RegisterHandle(p.Ctx, [][]byte{w.parent, w.child}))
}

func (w *handleWorld) doom(t testing.TB, all ...cotal.Access) {
	for _, a := range all {
		w.issued, w.doomed = append(w.issued, a), append(w.doomed, w.use(t, a))
	}
}

// use connects with the permissions and tags that a login would get. It signs with the real time, because the rig's clock is frozen.
func (w *handleWorld) use(t testing.TB, a cotal.Access) *nats.Conn {
	nc := natstest.Must(w.Dial("space", a.Profile, a.Params))(t)
	t.Cleanup(nc.Close)
	return nc
}

func (w *handleWorld) wantRevoked(t testing.TB, p *pt.Process) {
	t.Helper()
	w.wantDropped(t, p)
	for _, a := range w.issued {
		if code := cotal.CodeOf(errOf(p.Verify(p.Ctx, a.Credential))); code != cotal.PermissionDenied && code != cotal.Expired {
			t.Errorf("credential %s: got %q, want it refused", a.Credential.ID, code)
		}
	}
}

func signerKey(name string) nkeys.KeyPair {
	key, _ := nkeys.FromRawSeed(nkeys.PrefixByteUser, fmt.Appendf(nil, "%32s", name))
	return key
}

// signAs applies edits, which are pairs of old and new text, and signs the result.
func signAs(t testing.TB, key, text string, edits ...string) []byte {
	return natstest.Must(wire.Sign([]byte(strings.NewReplacer(edits...).Replace(text)), signerKey(key)))(t)
}

func (w *handleWorld) millis(d time.Duration) string { return fmt.Sprint(w.Now().Add(d).UnixMilli()) }

func (w *handleWorld) stopAnn() string {
	return `{"name":"stop","targetOwner":"local","targetActor":"ann","targetLifecycleUid":"` + w.ann.LifecycleUID + `"}`
}

func (w *handleWorld) anchor(id, owner string) []byte {
	public, _ := signerKey(id).PublicKey()
	return fmt.Appendf(nil, `{"keyId":%q,"publicKey":%q,"owner":%q,"roles":["handles","sessions"],"validFrom":%s,"validTo":%s,
		"scope": {"sessions": ["com.acme.>"], "handles": [{"endpoint":"com.acme.>","reads":["ev"],
		"commands":[{"name":"charge"},{"name":"refund"},{"name":"wipe"},%s]}]}}`,
		id, public, owner, w.millis(-time.Hour), w.millis(48*time.Hour), w.stopAnn())
}

func (w *handleWorld) draft(key, id string, to member) string {
	return fmt.Sprintf(`{"v":1,"id":%q,"space":"main","issuer":{"keyId":%q},"holder":{"id":%q,"lifecycleUid":%q},"iat":%s,"exp":%s,
		"sturdy":true,"grants":[{"endpoint":"com.acme.billing","commands":[{"name":"charge"},%s],"reads":["ev.paid.>"]}]}`,
		id, key, to.Dot(), to.LifecycleUID, w.millis(0), w.millis(2*time.Hour), w.stopAnn())
}

func (w *handleWorld) childWith(t testing.TB, key string, edits ...string) []byte {
	link := `"v":1,"parentDigest":"` + natstest.Must(wire.ParseHandle(w.parent))(t).Digest + `"`
	return signAs(t, key, w.draft("ann", "child", w.ben), append(edits, `"v":1`, link)...)
}

// live returns a live child handle at epoch 1, which needs no registration.
func (w *handleWorld) live(t testing.TB, key string, edits ...string) []byte {
	return w.childWith(t, key, append(edits, `"sturdy":true`, `"sturdy":false,"epoch":1`, `"child"`, `"live"`)...)
}

func redeem(p *pt.Process, id string, who member, chain ...[]byte) (cotal.Access, error) {
	return p.Redeem(p.Ctx, cotal.Redemption{ID: id, Presenter: who.root, Chain: chain, Commands: billingCommands})
}

func revokeParent(p *pt.Process) error { return p.RevokeHandle(p.Ctx, opID("op"), "acme", "parent") }

func stateOf(s pt.State, key string) string {
	var row struct{ State string }
	_ = json.Unmarshal([]byte(s[key]), &row) // an absent row leaves the zero value
	return row.State
}

// wantAdmitted publishes ("pub SUBJECT") or subscribes ("sub SUBJECT"), and compares with the server's answer.
func wantAdmitted(t testing.TB, nc *nats.Conn, want bool, ops ...string) {
	t.Helper()
	for _, op := range ops {
		before := nc.LastError()
		if verb, subject, _ := strings.Cut(op, " "); verb == "pub" {
			natstest.OK(t, nc.Publish(subject, nil))
		} else {
			natstest.Must(nc.Subscribe(subject, func(*nats.Msg) {}))(t)
		}
		natstest.OK(t, nc.FlushTimeout(time.Minute))
		if got := nc.LastError() == before; got != want {
			t.Errorf("%s: admitted %t, want %t", op, got, want)
		}
	}
}

// opening interrupts OpenSession, which is never resumed because the grant is used up. Either both halves are valid or neither is, and the
// sweep cleans up.
func (w *handleWorld) opening() pt.Scenario {
	var grant []byte
	open := func(p *pt.Process) error { return errOf(p.OpenSession(p.Ctx, w.ben.root, grant)) }
	return pt.Scenario{Varies: true, Do: open, Setup: func(t testing.TB, p *pt.Process) {
		w.withServer(t, p)
		grant = w.grant(t)
	}, Recover: func(p *pt.Process) error {
		if err := open(p); cotal.CodeOf(err) != cotal.Conflict {
			return err
		}
		return nil
	}, Check: func(t testing.TB, p *pt.Process) {
		s := pt.Row[rows.Session](w.State(t), "session."+sessionID)
		caller, server := w.ben.root, w.serving
		caller.ID, server.ID = s.CallerCred, s.ServeCred
		wantSame(t, s.State == rows.Active, errOf(p.Verify(p.Ctx, caller)) == nil)
		wantSame(t, s.State == rows.Active, errOf(p.Verify(p.Ctx, server)) == nil)
		w.Advance(time.Hour)
		natstest.OK(t, sweepSessions(p))
		w.ended(rows.Expired, rows.Closed)(t, p)
	}}
}
