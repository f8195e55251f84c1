//go:build integration

package journal_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/cotal/store"
)

const endpoint = "com.acme.flow"

var pins = journal.Pins{Seed: "s", StartedAt: 1, YieldEvery: 2, StepBudget: 3, EffectCeiling: 4, LanguageVersion: "1"}

// world is a space with a connection of the profile run-records.
type world struct {
	*testing.T
	ctx     context.Context
	space   *cotaltest.Space
	records *journal.Records
	bucket  store.Store
}

func newWorld(t *testing.T, servers int) world {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	w := world{T: t, ctx: ctx, space: cotaltest.New(t, cotaltest.Options{Servers: servers})}
	w.records, w.bucket = w.open()
	return w
}

func (w world) sub(name string, f func(world)) {
	w.Run(name, func(t *testing.T) { w.T = t; f(w) })
}

func (w world) dial(profile string, params duty.Params, options ...nats.Option) *nats.Conn {
	w.Helper()
	nc := cotaltest.Must(w.space.Env(options...).Connect(w.ctx, duty.Login{Profile: profile, Account: "authority", Params: params}))(w)
	w.Cleanup(nc.Close)
	return nc
}

func (w world) open(options ...nats.Option) (*journal.Records, store.Store) {
	nc := w.dial("run-records", duty.Params{"endpoint": endpoint}, options...)
	return cotaltest.Must(journal.Open(nc, cotaltest.Name, endpoint))(w), store.Bucket(nc, cotaltest.Name.Bucket("records"))
}

func (w world) start() *journal.Run { return cotaltest.Must(w.records.Start(w.ctx, pins))(w) }

// takeover returns a new credential's connection with its lease.
func (w world) takeover(r *journal.Run, token uint64, options ...nats.Option) (*nats.Conn, journal.Lease) {
	l := journal.Lease{Holder: "ann", Epoch: 1, FencingToken: token, TakeoverID: journal.NewTakeoverID()}
	return w.dial("run-driver", duty.Params{"runId": r.ID(), "takeoverId": l.TakeoverID}, options...), l
}

func (w world) activate(r *journal.Run, token uint64, options ...nats.Option) *journal.Driver {
	w.Helper()
	nc, lease := w.takeover(r, token, options...)
	return cotaltest.Must(r.Activate(w.ctx, nc, lease, nil))(w)
}

// journal returns the entries, with "A" for an activation.
func (w world) journal(r *journal.Run) (out []string) {
	w.Helper()
	nc, lease := w.takeover(r, 0)
	defer nc.Close()
	ok(w, r.Replay(w.ctx, nc, lease.TakeoverID, func(record journal.Record) error {
		if record.Kind == journal.Activation {
			record.Entry = raw("A")
		}
		out = append(out, string(record.Entry))
		return nil
	}))
	return out
}

// forge appends records as a faulty driver would.
func (w world) forge(r *journal.Run, records ...string) {
	nc, _ := w.takeover(r, 0)
	for _, record := range records {
		cotaltest.Must(store.Stream(nc, "WFJ_main").Append(w.ctx, "cotal.main.wfj."+r.ID(), []byte(record), nil))(w)
	}
}

func (w world) status(r *journal.Run) journal.Status { return cotaltest.Must(r.Status(w.ctx))(w) }

func (w world) stored(key string) store.Entry { return cotaltest.Must(w.bucket.Get(w.ctx, key))(w) }

func (w world) is(err, want error) {
	w.Helper()
	if !errors.Is(err, want) {
		w.Fatalf("got %v, want %v", err, want)
	}
}

func (w world) fails(err error) {
	w.Helper()
	if err == nil || errors.Is(err, journal.ErrStopped) || errors.Is(err, context.DeadlineExceeded) {
		w.Fatalf("got %v, want a refusal", err)
	}
}

func (w world) equal(got, want any) {
	w.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		w.Fatalf("-want +got:\n%s", diff)
	}
}
