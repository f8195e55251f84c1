//go:build integration && unix

package programs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/manager"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func (r *rig) caller(def ep.Definition) *cotal.Endpoint {
	c := r.Agent("ann", map[string]any{"capabilities": []any{cotaltest.Grant(def)}})
	return cotaltest.Must(c.Endpoint(r.t.Context(), def.Endpoint))(r.t)
}

func at(state string, epoch uint64) func(ep.ServiceStatus) bool {
	return func(s ep.ServiceStatus) bool { return s.State == state && s.Epoch == epoch }
}

func marked(s ep.ServiceStatus) bool { return s.RetiredAt != 0 }

// failingRetirement fails the first retirement, like a plane that is down.
type failingRetirement struct {
	duty.Plane
	calls *atomic.Int32
}

func (f failingRetirement) Retire(ctx context.Context, who ep.Caller) error {
	if f.calls.Add(1) == 1 {
		return errors.New("no plane answers")
	}
	return f.Plane.Retire(ctx, who)
}

func TestInstanceIsRestartedAndEscalates(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, 1), t.Context()
	p, def := r.instance("dice", "instance", ep.Policy{MaxRestarts: 1}, "")
	key, env, retirements := r.statusKey(def.Endpoint), r.env(), new(atomic.Int32)
	r.ServicesIn(r.env())
	var behind atomic.Int64
	env.Now = func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }
	r.ServicesIn(env, func(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
		c := manager.Config{Programs: []manager.Program{p.Program},
			Launch: func(_ string, file []byte, output io.Writer) (manager.Process, error) { return p.launch(file, output) }}
		g.Plane = failingRetirement{g.Plane, retirements}
		return c.Start(ctx, g, d)
	})
	dice := r.caller(def)
	crash := func(epoch uint64) {
		var out struct {
			Epoch uint64 `json:"epoch"`
		}
		cotaltest.Await(t, "an answer", func() bool { return dice.Call(ctx, "epoch", nil, &out) == nil })
		equal(t, "the epoch, and the processes", []int{int(out.Epoch), r.alive("dice")}, []int{int(epoch), 1})
		go dice.Call(ctx, "epoch", map[string]bool{"crash": true}, nil)
	}
	crash(2)
	equal(t, "the notes outlast the new process's status", len(r.awaitStatus(t, key, "restarted", at(ep.Ready, 3)).Restarts), 1)

	behind.Store(int64(time.Hour))
	crash(3)
	cotaltest.Await(t, "the refusal of the clock", func() bool { return strings.Contains(r.log.String(), "behind the newest restart") })
	equal(t, "starts", r.starts("dice"), 2)
	behind.Store(0)
	equal(t, "the state", r.awaitStatus(t, key, "retired", marked).State, ep.Escalated)
	equal(t, "retirements, and starts", []int{int(retirements.Load()), r.starts("dice")}, []int{2, 2})

	cotaltest.Must(r.Register(def, "main", nil))(t)
	key = r.statusKey(def.Endpoint)
	r.awaitStatus(t, key, "a new instance of that name", at(ep.Ready, 2))
	behind.Store(int64(-24 * time.Hour))
	renewed := r.awaitStatus(t, key, "a new file before the old one expires", func(s ep.ServiceStatus) bool { return s.Epoch > 2 })
	equal(t, "restarts for that", len(renewed.Restarts), 0)
}

func TestFirstStartIsNoRestart(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, 1), t.Context()
	p, def := r.instance("dice", "instance", ep.Policy{}, "")
	key, env := r.statusKey(def.Endpoint), r.env()
	r.ServicesIn(env)
	byHand := cotaltest.Must(r.Connect(cotaltest.Must(r.Register(def, "main", nil))(t)).Serve(ctx, nil))(t)
	byHand.Handle("epoch", func(context.Context, *cotal.Request) (any, error) { return nil, nil })
	go byHand.Run(ctx)
	r.awaitStatus(t, key, "started by hand", at(ep.Ready, 1))
	r.ServicesIn(env, Manager([]Program{p}))
	equal(t, "restarts", len(r.awaitStatus(t, key, "managed", at(ep.Ready, 2)).Restarts), 0)
}

// A deleted status may have been an escalation, so the manager neither starts the program nor takes the instance for retired.
func TestDeletedStatusIsNoAbsence(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	deleted, def := r.instance("deleted", "instance", ep.Policy{}, "")
	sound, soundDef := r.instance("sound", "instance", ep.Policy{}, "")
	key := r.statusKey(def.Endpoint)
	statuses := store.Bucket(r.Dial("record-writer", duty.InAuthority, duty.Params{"kind": "svc"}), cotaltest.Name.Bucket("records"))
	r.ServicesIn(r.env())
	cotaltest.Must(statuses.Append(t.Context(), key, nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	r.ServicesIn(r.env(), Manager([]Program{deleted, sound}))
	cotaltest.Await(t, "the report", func() bool { return strings.Contains(r.log.String(), key+": it has a deletion marker") })
	r.awaitStatus(t, r.statusKey(soundDef.Endpoint), "the other instance", at(ep.Ready, 2))
	equal(t, "starts", []int{r.starts("deleted"), r.starts("sound")}, []int{0, 1})
}

func TestVirtualEndpoint(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, 1), t.Context()
	p, def := r.instance("lazy", "instance", ep.Policy{Mode: ep.OnDemand}, "jobs")
	p.Idle = 200 * time.Millisecond
	r.start(p)
	lazy, key := r.caller(def), r.statusKey(def.Endpoint)
	for round := range 2 {
		equal(t, "starts before the work", r.starts("lazy"), round)
		var out map[string]int
		cotaltest.OK(t, cotaltest.Must(lazy.Submit(ctx, "epoch", nil))(t).Result(ctx, &out))
		equal(t, "the epoch", out["epoch"], round+2)
		cotaltest.Await(t, "the passivation", func() bool { return r.alive("lazy") == 0 })
		equal(t, "restarts", len(r.awaitStatus(t, key, "stopped", at(ep.Stopped, uint64(round+2))).Restarts), 0)
	}

	r.limitDeliveries(def.Endpoint, "jobs")
	cotaltest.Await(t, "the report of the edited pool", func() bool { return strings.Contains(r.log.String(), "max_deliver must be -1, not 1") })
	equal(t, "starts", r.starts("lazy"), 2)
}

// limitDeliveries edits a pool's consumer so that its counters could hide work.
func (r *rig) limitDeliveries(endpoint, pool string) {
	d := store.Durable{Stream: "EPW_main", Name: "pool_" + ep.Token(endpoint) + "_" + pool,
		Conn: r.Dial("provisioner", duty.InAuthority, duty.Params{"endpoint": endpoint, "pools": []any{pool}})}
	config := cotaltest.Must(d.Info(r.t.Context()))(r.t).Config
	config.MaxDeliver = 1
	edit := &nats.Msg{Subject: ep.Join("$JS.API.CONSUMER.CREATE", d.Stream, d.Name, config.FilterSubject),
		Data: cotaltest.Must(json.Marshal(map[string]any{"stream_name": d.Stream, "config": config}))(r.t)}
	cotaltest.OK(r.t, store.Request(r.t.Context(), d.Conn, edit, nil))
}

// writesToEscalation counts the writes for a program that exits at once, twice: each time one for the start and four for the restart note,
// and finally RetiredAt.
const writesToEscalation = 11

// TestKilledWhileNoting kills the manager before the obligation, before its commit, and before RetiredAt.
func TestKilledWhileNoting(t *testing.T) { killBefore(t, 1, 2, 4, writesToEscalation) }

// killBefore kills a manager before each of the writes, each time on a new endpoint. A number past the last write kills nothing, and checks
// the count.
func killBefore(t *testing.T, servers int, writes ...int) {
	t.Parallel()
	r := newRig(t, servers)
	var all sync.WaitGroup
	defer all.Wait()
	places := make(chan struct{}, 2) // the cases share one plane, and more would use up their patience waiting for it
	for _, n := range writes {
		places <- struct{}{}
		p, def := r.instance(fmt.Sprint("n", n), "crash", ep.Policy{MaxRestarts: 1, RestartWindowMs: 600_000}, "")
		key, breaker := r.statusKey(def.Endpoint), cotaltest.NewBreaker()
		breaker.KillBefore(n)
		env := r.env(breaker.Option(), nats.NoReconnect())
		all.Go(func() {
			defer func() { <-places }()
			t.Run(p.Name, func(t *testing.T) {
				stop := r.ServicesIn(env, Manager([]Program{p}))
				if n <= writesToEscalation {
					cotaltest.Await(t, "the kill", func() bool { return len(breaker.Writes()) >= n })
					stop()
					stop = r.ServicesIn(r.env(), Manager([]Program{p}))
				}
				s := r.awaitStatus(t, key, "retired", marked)
				stop()
				equal(t, "writes", len(breaker.Writes()), min(n, writesToEscalation))
				equal(t, "state, notes and starts", fmt.Sprint(s.State, len(s.Restarts), r.starts(p.Name)), fmt.Sprint(ep.Escalated, 2, 2))
				equal(t, "the epochs of the notes", []uint64{s.Restarts[0].Epoch, s.Restarts[1].Epoch}, []uint64{2, 3})
				r.checkObligations(t, def.Endpoint)
			})
		})
	}
}

// checkObligations requires one finished obligation that pins the policy for each restart, and no open one.
func (r *rig) checkObligations(t *testing.T, endpoint string) {
	finished := 0
	for e, err := range r.records.List(t.Context(), "oblig.*."+ep.Token(endpoint)+".>", 0) {
		var row ep.Obligation
		cotaltest.OK(t, errors.Join(err, ep.Unmarshal(e.Data, &row)))
		if row.State != ep.Rejected {
			equal(t, e.Key, row.State == ep.Terminal && row.Decision == ep.BySelf && row.PolicyRevision != 0, true)
			finished++
		}
	}
	equal(t, "finished obligations", finished, 2)
}
