//go:build integration

package plane

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const stopLocal = `{"name":"stop","targetOwner":"local"}`

// issuer adds the signer acme, and returns a function that signs an artifact with the given JSON members.
func (r *rig) issuer() func(format string, args ...any) json.RawMessage {
	t, now := r.t, time.Now().Add(-time.Minute)
	key, from, to := natstest.Must(nkeys.CreateUser())(t), now.UnixMilli(), now.Add(23*time.Hour).UnixMilli()
	natstest.Must(api.AddSigner.Call(t.Context(), r.admin, fmt.Appendf(nil, `{"keyId":"acme","publicKey":%q,"owner":"com.acme",
		"roles":["handles","sessions"],"validFrom":%d,"validTo":%d,"scope":{"sessions":["com.acme.ci"],
		"handles":[{"endpoint":"com.acme.ci","commands":[{"name":"stop","authz":"any"}],"reads":["ev","svc"]}]}}`,
		natstest.Must(key.PublicKey())(t), from, to)))(t)
	return func(format string, args ...any) json.RawMessage {
		return natstest.Must(wire.Sign(fmt.Appendf(nil, `{"v":1,"space":"main","issuer":{"keyId":"acme"},"iat":%d,"exp":%d,%s}`,
			from, to, fmt.Sprintf(format, args...)), key))(t)
	}
}

func (r *rig) presenting(b api.Bearer) *api.Client {
	return natstest.Must(api.Holder(r.URL(), b.Token, nil))(r.t)
}

func publishes(t *testing.T, nc *nats.Conn, subject string) bool {
	before := nc.LastError()
	natstest.OK(t, nc.Publish(subject, nil))
	natstest.OK(t, nc.FlushTimeout(time.Minute))
	return nc.LastError() == before
}

// TestRedeemedBearerLogsIn goes through the exchange, the callout and the evictor.
func TestRedeemedBearerLogsIn(t *testing.T) {
	r, ctx := newRig(t, "split"), t.Context()
	config := r.config
	config.Commands = wire.Registry{"com.acme.ci": {"stop": {Class: "ephemeral", Rails: []string{"one"}, Targets: []string{"self", "owner"}}}}
	natstest.OK(t, r.stop())
	r.start(config)
	sign, ann := r.issuer(), natstest.Must(r.exchanged(r.agent("ann").Secret, api.Login{}))(t)
	redeem := func(as api.Bearer, id, grant string) (api.Bearer, error) {
		h := sign(`"id":%q,"holder":{"id":%q,"lifecycleUid":%q},"sturdy":false,"epoch":1,"grants":[{"endpoint":"com.acme.ci",%s}]`,
			id, ann.Principal, ann.UID, grant)
		return api.Redeem.Call(ctx, r.presenting(as), api.Redemption{Chain: api.Chain{Links: []json.RawMessage{h}}})
	}
	stop := `"commands":[` + stopLocal + `]`
	b := natstest.Must(redeem(ann, "h", stop))(t)
	nc, call := r.admitted(withBearer(b)), "cotal.main.ep.one.com_acme_ci.stop.%s."+ann.Principal+"."+ann.UID+".n"
	want(t, "the granted call", publishes(t, nc, fmt.Sprintf(call, "owner.local")), true)
	want(t, "another mode", publishes(t, nc, fmt.Sprintf(call, "self")), false)
	spared := []*nats.Conn{r.admitted(withBearer(ann))}
	want(t, "the call without the handle", publishes(t, spared[0], fmt.Sprintf(call, "owner.local")), false)
	for _, grant := range []string{`"commands":[{"name":"stop"}],"reads":["ev.a"]`, `"commands":[],"reads":["ev"]`,
		`"commands":[],"reads":["svc.com_acme_ci"]`} {
		spared = append(spared, r.admitted(withBearer(natstest.Must(redeem(ann, "other", grant))(t))))
	}
	var many []string
	for i := range 100 {
		many = append(many, fmt.Sprintf(`"ev.%060d"`, i))
	}
	want(t, "too many grants", code(redeem(ann, "big", stop+`,"reads":[`+strings.Join(many, ",")+`]`)), "contract-invalid")
	want(t, "no bearer", code(redeem(api.Bearer{}, "h", stop)), api.Unauthenticated)
	want(t, "a redeemed bearer", code(redeem(b, "h", stop)), api.PermissionDenied)

	natstest.Must(api.RevokeHandle.Call(ctx, r.admin, api.HandleName{KeyID: "acme", ID: "h"}))(t)
	natstest.Until(t, "the eviction", nc.IsClosed)
	r.denied(withBearer(b))
	for _, nc := range spared {
		natstest.OK(t, nc.FlushTimeout(time.Minute))
	}
}

// instance registers an instance of com.acme.ci, and returns its id and its user.
func (r *rig) instance() (string, creds.User) {
	t, i, op := r.t, cotal.Instance{Endpoint: "com.acme.ci", ID: newID()}, cotal.Op{ID: newID(), By: "local.manager"}
	natstest.OK(t, r.plane.BeginRegistration(t.Context(), op, i, wire.Principal{Owner: "local", Actor: "ci"}))
	natstest.OK(t, r.plane.FinishRegistration(t.Context(), op, cotal.Revisions{Registration: 1}))
	c := natstest.Must(r.space.Sign(t.Context(), servicehandle.Duty{Profile: "endpoint-serve", Values: cotal.Params{"actor": "ci", "endpoint": i.Endpoint,
		"instance": i.ID, "epoch": "1", "commands": []any{cotal.Params{"name": "attach", "class": "ephemeral"}}}}))(t)
	natstest.Must(r.plane.MintInstance(t.Context(), i, 1, 1, c.JWT))(t)
	return i.ID, natstest.Must(creds.Parse(natstest.Must(c.Creds())(t)))(t).Users[0]
}

// misdirected signs a different request from the one that it sends.
type misdirected struct {
	exchange.Prover
	route, body string
}

func (m misdirected) Authorize(route string, body []byte) (string, error) {
	return m.Prover.Authorize(cmp.Or(m.route, route), []byte(cmp.Or(m.body, string(body))))
}

func TestCallerWaitsUntilTheServingSideListens(t *testing.T) {
	const id = "A-session_0123456789abcdef"
	r := newRig(t, "single")
	ctx := t.Context()
	ann := natstest.Must(r.exchanged(r.agent("ann").Secret, api.Login{}))(t)
	instance, user := r.instance()
	grant := r.issuer()(`"sessionId":%q,"nonce":%[1]q,"window":8,"holder":{"id":%q,"lifecycleUid":%q,"processEpoch":1},
		"endpoint":"com.acme.ci","serving":{"instanceId":%q,"epoch":1},"subjects":{"in":"%s.in","out":"%[5]s.out"}`,
		id, ann.Principal, ann.UID, instance, "cotal.main.eps.com_acme_ci."+id+".1")
	var server api.Bearer
	accepted := make(chan error, 1)
	go func() {
		own := exchange.Prover{User: user, Now: time.Now}
		for {
			err := exchange.Client{URL: r.URL()}.Call(ctx, own, string(api.AcceptSession), api.SessionCall{ID: id}, &server)
			if ep.CodeOf(err) != ep.NotFound {
				accepted <- err
				return
			}
		}
	}()
	natstest.Until(t, "the serving side to ask", func() bool { return len(r.acceptances(id)) > 0 })
	serving := r.acceptances(id)[0]
	early := make(chan bool, 1)
	go func() {
		_, err := api.OpenSession.Call(ctx, r.presenting(ann), grant)
		early <- err != nil || serving.over.Err() == nil
	}()
	natstest.OK(t, <-accepted)
	r.admitted(withBearer(server))
	natstest.Must(api.SessionEnd.Call(ctx, r.presenting(server), api.SessionCall{ID: id}))(t)
	want(t, "the caller is still held back", serving.over.Err() == nil, false)
	want(t, "the caller failed or came first", <-early, false)
}

func TestSessionOverTheExchange(t *testing.T) {
	r, ctx, id := newRig(t, "single"), t.Context(), "A-session_0123456789abcdef"
	ann, rail := natstest.Must(r.exchanged(r.agent("ann").Secret, api.Login{}))(t), "cotal.main.eps.com_acme_ci."+id+".1"
	instance, user := r.instance()
	_, other := r.instance()
	grant := r.issuer()(`"sessionId":%q,"nonce":%[1]q,"window":8,"holder":{"id":%q,"lifecycleUid":%q,"processEpoch":1},
		"endpoint":"com.acme.ci","serving":{"instanceId":%q,"epoch":1},"subjects":{"in":"%s.in","out":"%[5]s.out"}`,
		id, ann.Principal, ann.UID, instance, rail)
	caller := natstest.Must(api.OpenSession.Call(ctx, r.presenting(ann), grant))(t)
	want(t, "a replay", code(api.OpenSession.Call(ctx, r.presenting(ann), grant)), api.Conflict)

	var server api.Bearer
	accept := func(as exchange.Identity) ep.Code {
		return ep.CodeOf(exchange.Client{URL: r.URL()}.Call(ctx, as, string(api.AcceptSession), api.SessionCall{ID: id}, &server))
	}
	own, earlier := exchange.Prover{User: user, Now: time.Now}, func() time.Time { return time.Now().Add(-time.Hour) }
	want(t, "no proof", accept(api.Bearer{}), ep.Unauthenticated)
	want(t, "a proof for another route", accept(misdirected{Prover: own, route: string(api.CloseSession)}), ep.Unauthenticated)
	want(t, "a proof for another body", accept(misdirected{Prover: own, body: "{}"}), ep.Unauthenticated)
	want(t, "an old proof", accept(exchange.Prover{User: user, Now: earlier}), ep.Expired)
	want(t, "another instance", accept(exchange.Prover{User: other, Now: time.Now}), ep.PermissionDenied)
	other.Tags = user.Tags
	want(t, "another instance's key", accept(exchange.Prover{User: other, Now: time.Now}), ep.Unauthenticated)
	want(t, "its own proof", accept(own), "")

	in, out := r.admitted(withBearer(caller)), r.admitted(withBearer(server))
	frames := natstest.Must(out.SubscribeSync(rail + ".in"))(t)
	want(t, "the server sends out", publishes(t, out, rail+".out"), true)
	want(t, "the caller sends out", publishes(t, in, rail+".out"), false)
	want(t, "the caller sends in", publishes(t, in, rail+".in"), true)
	natstest.Must(frames.NextMsg(time.Minute))(t)

	bob := natstest.Must(r.exchanged(r.agent("bob").Secret, api.Login{}))(t)
	want(t, "a stranger's close", code(api.CloseSession.Call(ctx, r.presenting(bob), api.SessionCall{ID: id})), api.PermissionDenied)
	natstest.Must(api.CloseSession.Call(ctx, r.presenting(server), api.SessionCall{ID: id}))(t)
	natstest.Until(t, "both evictions", func() bool { return in.IsClosed() && out.IsClosed() })
	r.denied(withBearer(caller))
	r.denied(withBearer(server))
	natstest.Must(api.CloseSession.Call(ctx, r.admin, api.SessionCall{ID: id}))(t)
	want(t, "the reason", natstest.Must(api.SessionEnd.Call(ctx, r.presenting(caller), api.SessionCall{ID: id}))(t).Reason, "closed")
	want(t, "the reason for a stranger", code(api.SessionEnd.Call(ctx, r.presenting(bob), api.SessionCall{ID: id})), api.PermissionDenied)
}

func TestFileProvesItsHolder(t *testing.T) {
	r, ctx := newRig(t, "single"), t.Context()
	ann := api.Operation{Who: api.Who{Name: "ann"}, Creds: true}
	user := natstest.Must(creds.Parse([]byte(natstest.Must(api.Activate.Call(ctx, r.admin, api.Activation{Operation: ann}))(t).Creds)))(t).Users[0]
	open := func() ep.Code {
		return ep.CodeOf(exchange.Client{URL: r.URL()}.Call(ctx, exchange.Prover{User: user, Now: time.Now}, string(api.OpenSession), api.Done{}, nil))
	}
	want(t, "the holder is known, and the grant is none", open(), ep.ContractInvalid)
	natstest.Must(api.Takeover.Call(ctx, r.admin, ann))(t)
	want(t, "after a takeover", open(), ep.PermissionDenied)
}
