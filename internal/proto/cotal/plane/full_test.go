//go:build integration

package plane

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/backlog"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// smallBroker is a server with a max_file_store of 24 MiB.
type smallBroker struct{ *server.Server }

func startSmallBroker(t *testing.T, dir *keydir.Dir) broker {
	options := &server.Options{}
	natstest.OK(t, options.ProcessConfigString(string(natstest.Must(dir.ServerConfig(keydir.ServerOptions{Port: -1}))(t))))
	options.NoSigs, options.PidFile, options.PortsFileDir, options.JetStreamMaxStore = true, "", "", 24<<20
	s := natstest.Must(server.NewServer(options))(t)
	s.Start()
	if !s.ReadyForConnections(natstest.Patience) {
		t.Fatal("the server has not started")
	}
	return smallBroker{s}
}

func (b smallBroker) Shutdown() error {
	b.Server.Shutdown()
	b.WaitForShutdown()
	return nil
}

// fill writes the journal of a run, which has no share, until the server has no room for the smallest entry. makeRoom deletes it.
func (r *rig) fill() (makeRoom func()) {
	const subject = "cotal.main.wfj.large"
	ctx := r.t.Context()
	driver := natstest.Must(r.dial(ctx, servicehandle.Duty{Profile: "run-driver", Account: "authority",
		Values: cotal.Params{"runId": "large", "takeoverId": newID()}}))(r.t)
	defer driver.Close()
	for size := 256 << 10; size > 0; {
		_, err := store.Stream(driver, "WFJ_main").Append(ctx, subject, make([]byte, size), nil)
		if store.IsFull(err) {
			size /= 8
		} else {
			natstest.OK(r.t, err)
		}
	}
	return func() {
		purger := natstest.Must(r.space.Dial(ctx, servicehandle.Duty{Profile: "run-purger", Account: "authority"}))(r.t)
		defer purger.Close()
		request := &nats.Msg{Subject: "$JS.API.STREAM.PURGE.WFJ_main", Data: []byte(`{"filter":"` + subject + `"}`)}
		natstest.OK(r.t, store.Request(ctx, purger, request, nil))
	}
}

func (r *rig) shown(name string) api.Principal {
	return natstest.Must(api.Show.Call(r.t.Context(), r.admin, api.Who{Name: name}))(r.t)[0]
}

func says(t *testing.T, what string, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want an error with %q", what, err, text)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestFullStoreShutsOut(t *testing.T) {
	r, ctx := newRigOn(t, "split", keydir.Limits{}, startSmallBroker), t.Context()
	cases := []struct {
		name     string
		run      func(api.Who) error
		recorded string // state, epoch, and whether the root credential is revoked

		out         api.Outcome
		bearer      api.Bearer
		file, login *nats.Conn
	}{
		{name: retirement, recorded: "retired 1", run: func(w api.Who) error { return errorOf(api.Retire.Call(ctx, r.admin, api.Operation{Who: w})) }},
		{name: takeover, recorded: "active 2", run: func(w api.Who) error { return errorOf(api.Takeover.Call(ctx, r.admin, api.Operation{Who: w})) }},
		{name: revocation, recorded: "active 1 revoked", run: func(w api.Who) error {
			return errorOf(api.RevokeLogin.Call(ctx, r.admin, api.LoginRevocation{Name: w.Name}))
		}},
	}
	for i := range cases {
		c := &cases[i]
		c.out = r.agent(c.name)
		c.bearer = natstest.Must(r.exchanged(c.out.Secret, api.Login{}))(t)
		c.file, c.login = r.admitted(withCreds(c.out)), r.admitted(withBearer(c.bearer))
	}
	ben := r.agent("ben")
	bensBearer := natstest.Must(r.exchanged(ben.Secret, api.Login{}))(t)
	bystander := r.admitted(withCreds(ben))
	areOut := func(when string) {
		t.Helper()
		for _, c := range cases {
			r.denied(withCreds(c.out))
			r.denied(withBearer(c.bearer))
			if _, err := r.exchanged(c.out.Secret, api.Login{}); err == nil || cotal.NoRoom(err) || failureOf(err).Code == api.Unavailable {
				t.Errorf("the secret after the %s, %s: got %v, want a refusal", c.name, when, err)
			}
		}
		r.admitted(withBearer(bensBearer))
		natstest.OK(t, bystander.Flush())
	}
	makeRoom := r.fill()
	r.room.WithRoom(ctx, func() bool { // spends the whole reserve
		r.fill()
		return true
	})

	says(t, "an activation", errorOf(api.Activate.Call(ctx, r.admin, api.Activation{Operation: named("late")})), "has not begun")
	for _, c := range cases {
		says(t, c.name, c.run(api.Who{Name: c.name}), "is shut out, but the space is full")
		want(t, "the connections are gone after the "+c.name, c.file.Flush() != nil && c.login.Flush() != nil, true)
		want(t, "pending", r.shown(c.name).Pending, c.name)
	}
	areOut("in the full space")

	// A plane writes its claim when it stops and when it starts. So the next one starts only once there is room.
	says(t, "the plane's end", r.stop(), "may still be held")
	for _, c := range cases {
		r.denied(withCreds(c.out))
	}
	makeRoom()
	r.config.Web.Address = strings.TrimPrefix(r.URL(), "http://") // the login tokens name it
	r.start(r.config)
	areOut("after a restart")
	natstest.OK(t, r.resumeDeferred(ctx))
	for _, c := range cases {
		p := r.shown(c.name)
		want(t, "the record of the "+c.name, fmt.Sprint(p.State, " ", p.Epoch, p.Pending, map[bool]string{true: " revoked"}[p.Revoked && p.State == active]), c.recorded)
	}
	areOut("with room")
	want(t, "the file of deferred operations is gone", os.IsNotExist(errorOf(os.Stat(r.path(deferredName)))), true)
	r.admitted(withCreds(natstest.Must(api.Activate.Call(ctx, r.admin, api.Activation{Operation: named(takeover)}))(t)))
}

func TestReserveOfAFullStore(t *testing.T) {
	r, ctx := newRigOn(t, "split", keydir.Limits{}, startSmallBroker), t.Context()
	ann, ben := r.agent("ann"), r.agent("ben")
	natstest.OK(t, r.room.Measure(ctx))
	r.fill()
	says(t, "an activation", errorOf(api.Activate.Call(ctx, r.admin, api.Activation{Operation: named("late")})), "has not begun")

	says(t, "the plane's end", r.stop(), "may still be held")
	r.start(r.config)
	r.fill() // takes what the start has released
	natstest.Must(api.Retire.Call(ctx, r.admin, api.Operation{Who: api.Who{Name: "ann"}}))(t)
	want(t, "the state", r.shown("ann").State, retired)
	r.denied(withCreds(ann))
	r.admitted(withCreds(ben))
}

func TestBoundFallsWithoutLoss(t *testing.T) {
	r, ctx := newRigOn(t, "split", keydir.Limits{}, startSmallBroker), t.Context()
	ann := r.agent("ann")
	natstest.OK(t, r.room.Measure(ctx))
	want(t, "the bound of a small store", r.room.Bound(), int64(4<<20))
	direct, file := store.Stream(r.admitted(withCreds(ann)), "DM_main"), r.path(droppedName)
	natstest.OK(t, r.stop())
	for range 10 {
		natstest.Must(direct.Append(ctx, "cotal.main.inst."+ann.Principal.Principal+"."+ann.Principal.Principal, make([]byte, 500<<10), nil))(t)
	}
	natstest.OK(t, os.WriteFile(file, []byte(`{"schema":"cotalctl/dropped/v1","bound":1073741824}`), 0o600)) // as on a larger store
	r.start(r.config)
	natstest.OK(t, r.room.Measure(ctx))
	natstest.OK(t, r.room.Tidy(ctx))
	want(t, "the bound in MiB", r.room.Bound()>>20, int64(7))
	want(t, "dropped", len(r.room.Dropped()), 0)
}

func TestTrimKeepsUnreadMessages(t *testing.T) {
	r, ctx := newRigOn(t, "split", keydir.Limits{MaxBytes: 1 << 20}, builtinBroker), t.Context()
	sender := r.agent("sender")
	direct := store.Stream(r.admitted(withCreds(sender)), "DM_main")
	inspector := natstest.Must(r.dial(ctx, servicehandle.Duty{Profile: "inspector", Account: "space"}))(t)
	defer inspector.Close()
	stored := func() map[string]uint64 {
		var info nats.StreamInfo
		natstest.OK(t, store.Request(ctx, inspector, &nats.Msg{Subject: "$JS.API.STREAM.INFO.DM_main", Data: []byte(`{"subjects_filter":">"}`)}, &info))
		counts := map[string]uint64{}
		for subject, n := range info.State.Subjects {
			counts[strings.Split(subject, ".")[4]] = n
		}
		return counts
	}
	// Each recipient gets four messages. It fetches some, and acknowledges those at the given places.
	for _, c := range []struct {
		name    string
		fetched int
		acked   []int
	}{{"away", 0, nil}, {"all", 4, []int{0, 1, 2, 3}}, {"half", 2, []int{0, 1}}, {"holding", 4, nil}, {"skipping", 4, []int{0, 2, 3}}} {
		p := r.agent(c.name).Principal
		who := ep.Caller{ID: p.Principal, UID: p.UID}
		for range 4 {
			natstest.Must(direct.Append(ctx, "cotal.main.inst."+who.ID+"."+sender.Principal.Principal, make([]byte, 100), nil))(t)
		}
		nc := natstest.Must(r.dial(ctx, servicehandle.Duty{Profile: agentProfile,
			Values: cotal.Params{"owner": who.Principal().Owner, "actor": c.name, "uid": p.UID}}))(t)
		defer nc.Close()
		queue := backlog.NewQueue(nc, "main", who, &ep.ACL{}, ep.OfDirect)
		for i := range c.fetched {
			item := natstest.Must(queue.Read(ctx, ep.Query{Max: 1}, time.Now().Add(natstest.Patience)))(t)[0]
			if slices.Contains(c.acked, i) {
				natstest.Must(queue.Read(ctx, ep.Query{Ack: []string{item.Receipt}}, time.Now()))(t)
			}
		}
	}
	natstest.OK(t, r.room.Tidy(ctx))
	if diff := cmp.Diff(map[string]uint64{"away": 4, "all": 4, "half": 4, "holding": 4, "skipping": 4}, stored()); diff != "" {
		t.Errorf("below half of the bound: %s", diff)
	}
	natstest.Must(direct.Append(ctx, "cotal.main.inst.local.nobody."+sender.Principal.Principal, make([]byte, 600<<10), nil))(t)
	natstest.OK(t, r.room.Tidy(ctx))
	if diff := cmp.Diff(map[string]uint64{"away": 4, "half": 2, "holding": 4, "skipping": 3}, stored()); diff != "" {
		t.Errorf("above half of the bound: %s", diff)
	}
}
