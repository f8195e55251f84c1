//go:build integration

package evictor

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type rig struct {
	*spacetest.Space
	t        *testing.T
	system   evict.Config
	serving  *nats.Conn
	client   *Client
	outcomes chan Outcome
}

func newRig(t *testing.T, topology string) *rig {
	t.Parallel()
	r := &rig{Space: spacetest.New(t, must.Get(matrix.Embedded("cotal-v0.5")), topology, 1), t: t, outcomes: make(chan Outcome, 100)}
	r.system = evict.Config{Observer: r.Open(t, "membership-observer", nil).Conn, Kicker: r.Open(t, "connection-evictor", nil).Conn,
		Accounts: []string{r.Account(t, "space").PublicKey(), r.Account(t, r.Home(t, "auth")).PublicKey()},
		Wait:     time.Millisecond, Timeout: spacetest.Patience}
	r.serving, r.client = r.Open(t, "evictor", map[string]any{"instance": uid, "epoch": "3"}).Conn, r.clientOf("auth", "auth")
	return r
}

func (r *rig) clientOf(profile, actor string) *Client {
	values := map[string]any{"actor": actor, "uid": uid}
	if profile == "supervisor" {
		values["instance"], values["epoch"] = uid, "0"
	}
	return NewClient(r.OpenIn(r.t, "space", profile, values).Conn, "main", wire.Principal{Owner: "local", Actor: actor}, uid)
}

func (r *rig) config() Config {
	return Config{Space: "main", Instance: uid, Epoch: 3, Evictor: must.Get(evict.New(r.system)), Observe: func(o Outcome) { r.outcomes <- o }}
}

func (r *rig) serve() *Service { return must.Get(Serve(r.serving, r.config())) }

func (r *rig) alice() *nats.Conn {
	tags := func(u *jwt.UserClaims) { u.Tags.Add("principal:"+alice, "uid:"+uid) }
	return r.Servers[0].Connect(r.t, r.Account(r.t, "space").User(r.t, jwt.Permissions{}, tags), nats.NoReconnect())
}

func (r *rig) scanner(profile string) (*nats.Conn, Connection) {
	creds := r.Credential(r.t, profile, nil)
	nc := r.Servers[0].Connect(r.t, creds, nats.NoReconnect())
	return nc, Connection{nc.ConnectedServerId(), must.Get(nc.GetClientID()), must.Get(jwt.DecodeUserClaims(creds.JWT)).Subject}
}

// want returns a check that its arguments, when printed, start with prefix.
func (r *rig) want(prefix string) func(...any) {
	return func(results ...any) {
		r.t.Helper()
		if got := fmt.Sprintln(results...); !strings.HasPrefix(got, prefix) {
			r.t.Errorf("got %q, want %q", got, prefix)
		}
	}
}

func topologies(t *testing.T, test func(*testing.T, *rig)) {
	t.Parallel()
	for _, name := range []string{"single", "split"} {
		t.Run(name, func(t *testing.T) { test(t, newRig(t, name)) })
	}
}

func TestEvictPrincipal(t *testing.T) {
	topologies(t, func(t *testing.T, r *rig) {
		ctx := t.Context()
		r.serve()
		r.alice()
		r.want("0 evict-principal: permission-denied")(r.clientOf("auth", "other").Evict(ctx, alice))
		r.want("0 <nil>")(r.client.Evict(ctx, alice, "uid:predecessor"))
		r.want("live <nil>")(r.client.PrincipalLiveness(ctx, alice))
		r.want("1 <nil>")(r.client.Evict(ctx, alice, "uid:"+uid))
		r.want("gone <nil>")(r.client.PrincipalLiveness(ctx, alice))
		r.alice()
		r.want("1 <nil>")(r.clientOf("supervisor", "manager").Evict(ctx, alice))
	})
}

func TestPlaneLiveness(t *testing.T) {
	topologies(t, func(t *testing.T, r *rig) {
		ctx := t.Context()
		r.system.Kicker = nil
		r.serve()
		first, ledger := r.scanner("auth-scanner")
		_, records := r.scanner("records-scanner")
		r.want("live live <nil>")(r.client.PlaneLiveness(ctx, ledger, records))
		restarted, otherUser := records, records
		restarted.ServerID, otherUser.UserNkey = absent().ServerID, ledger.UserNkey
		r.want("live gone <nil>")(r.client.PlaneLiveness(ctx, ledger, restarted))
		r.want("unknown unknown the evictor cannot tell")(r.client.PlaneLiveness(ctx, ledger, otherUser))
		r.want("unknown unknown plane-liveness: bad-request")(r.client.PlaneLiveness(ctx, ledger, Connection{}))
		first.Close()
		natstest.Await(t, func() string {
			return strings.TrimPrefix(fmt.Sprintln(r.client.PlaneLiveness(ctx, ledger, records)), "gone live <nil>\n")
		})
	})
}

func TestIncompleteScanIsUnknown(t *testing.T) {
	r := newRig(t, "split")
	r.system.Accounts = append(r.system.Accounts, must.Get(must.Get(nkeys.CreateAccount()).PublicKey()))
	r.serve()
	r.want("unknown the evictor cannot tell: the scan is incomplete")(r.client.PrincipalLiveness(t.Context(), alice))
	r.want("unknown unknown the evictor cannot tell")(r.client.PlaneLiveness(t.Context(), absent(), absent()))
	if _, err := r.client.Evict(t.Context(), alice); !errors.Is(err, evict.ErrIncomplete) {
		t.Errorf("got %v, want ErrIncomplete", err)
	}
}

func TestDrain(t *testing.T) {
	r := newRig(t, "split")
	r.system.Wait = 200 * time.Millisecond
	s, kicked, drained := r.serve(), r.alice().StatusChanged(nats.CLOSED), make(chan error)
	go func() { <-kicked; drained <- s.Drain() }()
	r.want("1 <nil>")(r.client.Evict(t.Context(), alice))
	r.want("<nil>")(<-drained)
	r.want("0 no evictor answers")(r.client.Evict(t.Context(), alice))

	s = r.serve()
	r.serving.Close()
	r.want(nats.ErrDisconnected.Error())(s.Drain())

	if _, err := Serve(r.Servers[0].Connect(t, r.Credential(t, "probe", nil)), r.config()); !errors.Is(err, nats.ErrPermissionViolation) {
		t.Errorf("with another profile: got %v, want a violation", err)
	}
}

const tail = "local.auth." + uid + "." + uid

func request() string {
	return `{"v":1,"id":"r1","op":` + string(must.Get(json.Marshal(commands()[evictCommand].Op(ep.Delivery)))) + `,"class":"ephemeral","replyExpected":true,` +
		`"from":{"id":"local.auth","name":"auth"},"deadlineMs":60000,"args":{"principal":"local.alice"}}`
}

var badRequests = []struct{ old, new, code string }{
	{`{"v"`, `["v"`, "bad-request"},
	{`"v":1`, `"v":2`, "unsupported-version"},
	{`"v":1`, `"v":2,"v":1`, "bad-request"},
	{`"r1"`, `"r 1"`, "bad-request"},
	{`"replyExpected":true,`, ``, "bad-request"},
	{`60000`, `0`, "bad-request"},
	{`evict-principal`, `principal-liveness`, "op-mismatch"},
	{`ephemeral`, `journal`, "class-mismatch"},
	{`local.auth`, `local.manager`, "sender-mismatch"},
	{`"args"`, `"target":{},"args"`, "target-mismatch"},
	{`"args"`, `"goalId":"g","args"`, "bad-request"},
	{`inputDigest`, `other`, "contract-mismatch"},
	{`"outputDigest":"`, `"outputDigest":"x`, "contract-mismatch"},
	{`"args"`, `"bind":{"instanceId":"` + uid + `","epoch":2},"args"`, "expired"},
	{`"args"`, `"bind":{"instanceId":"b` + uid + `","epoch":3},"args"`, "failed-precondition"},
	{`"args"`, `"bind":{},"args"`, "bad-request"},
	{`"principal"`, `"Principal"`, "bad-request"},
	{`"principal"`, `"uid":"x","principal"`, "bad-request"},
	{`"principal"`, `"only":["x"],"principal"`, "bad-request"},
	{alice, `root.alice`, "bad-request"},
	{alice, `local.*`, "bad-request"},
}

func TestEnvelope(t *testing.T) {
	r := newRig(t, "split")
	r.serve()
	r.alice()
	nc, subject := r.client.conn, "cotal.main.ep.one.delivery.evict-principal."+tail
	replies := must.Get(nc.SubscribeSync("cotal.main.ep.reply.delivery." + uid + ".3." + tail))
	send := func(subject string, header nats.Header, edits ...string) string {
		must.Get(0, nc.PublishMsg(&nats.Msg{Subject: subject, Header: header, Data: []byte(strings.NewReplacer(edits...).Replace(request()))}))
		return (<-r.outcomes).Result
	}
	for _, tt := range badRequests {
		send(subject, nil, tt.old, tt.new)
		var got struct{ Error ep.Error }
		must.Get(0, json.Unmarshal(must.Get(replies.NextMsg(spacetest.Patience)).Data, &got))
		if string(got.Error.Code) != tt.code || got.Error.Outcome != ep.NotExecuted {
			t.Errorf("%s: got %+v, want %s, not executed", tt.new, got.Error, tt.code)
		}
	}
	// These three get no reply, so the next reply belongs to the valid call.
	r.want("ignored")(send(subject, nats.Header{nats.JSStream: {"CHAT"}}))
	r.want("ignored")(send(subject[:len(subject)-5], nil))
	r.want("gone")(send(subject, nil, "true", "false", alice, "local.bob"))
	send(subject, nil, `"args"`, `"bind":{"instanceId":"`+uid+`","epoch":3},"args"`)
	got := string(must.Get(replies.NextMsg(spacetest.Patience)).Data)
	r.want(`{"v":1,"id":"r1","ok":true,"data":{"query":{"principal":"local.alice"},"evicted":1}}`)(got)
}
