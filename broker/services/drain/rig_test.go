//go:build integration

package drain_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/broker/services/drain"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var ok = cotaltest.OK

const endpoint = "com.acme.jobs"

type world struct {
	*cotaltest.Journal
	space *cotaltest.Space
	alice cotaltest.Submitter
}

func newWorld(t *testing.T, servers int) world {
	s := cotaltest.New(t, cotaltest.Options{Servers: servers})
	j := s.Journal(endpoint, ep.Policy{Capacity: 100_000})
	return world{j, s, s.Submitter("alice", j.Definition)}
}

// attempt is a drainer with real logins and a fake plane that records its calls. plane_test.go uses the real plane.
type attempt struct {
	*drain.Drainer
	mu     sync.Mutex
	events []string
	conns  []*nats.Conn
}

func (a *attempt) note(event string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events = append(a.events, event)
}

func (w world) attempt(t *testing.T, more ...nats.Option) *attempt {
	a := new(attempt)
	a.Drainer = &drain.Drainer{Space: cotaltest.Name, Now: time.Now,
		Dial: func(ctx context.Context, profile string, params map[string]any, options ...nats.Option) (*nats.Conn, error) {
			nc, err := w.space.Env(append(options, more...)...).Connect(ctx, duty.Login{Profile: profile, Account: duty.InAuthority, Params: params})
			if actor, _ := params["actor"].(string); err == nil && actor != "" {
				if a.note(fmt.Sprint("login ", actor[:5], " ", params["pools"])); nc.Opts.AllowReconnect {
					t.Errorf("%s reconnects", profile)
				}
				a.mu.Lock()
				defer a.mu.Unlock()
				a.conns = append(a.conns, nc)
			}
			return nc, err
		},
		Scan: func(ctx context.Context, pattern string) (rows []ledger.Row, _ error) {
			a.note("scan")
			for e, err := range w.Records.List(ctx, pattern, 0) {
				if err != nil {
					return nil, err
				}
				rows = append(rows, ledger.Row{Key: e.Key, Value: e.Data, Revision: e.Seq})
			}
			return rows, nil
		},
		Revoke: func(_ context.Context, conns []*nats.Conn) error {
			a.note(fmt.Sprint("revoke ", len(conns)))
			return nil
		},
		Evict: func(_ context.Context, principal string) error { a.note("evict " + principal[6:11]); return nil },
	}
	return a
}

// stages lists the points at which [world.leave] can stop a writer.
var stages = []string{"provisional", "decided", "decided-job", "effect", "action", "job", "leased-job", "committed-job", "ran",
	"self-provisional", "self-accepted", "self-superseded"}

func (w world) work(target ep.Caller, stage string) ep.Work {
	return ep.Work{Space: cotaltest.Name, Endpoint: endpoint, Caller: w.alice.Caller, ID: target.UID + "-" + stage}
}

func put(t *testing.T, in store.Store, key string, value any) {
	t.Helper()
	cotaltest.Must(in.Create(t.Context(), key, cotaltest.Must(ep.Marshal(value))(t)))(t)
}

func commitKey(w ep.Work) string { return "cp.com_acme_jobs." + w.ID + ".status" }

// leave stores the rows and facts of a writer that stopped at stage. The target need not be a lifecycle of the plane.
func (w world) leave(t *testing.T, target ep.Caller, stage string) {
	work, own := w.work(target, stage), store.Bucket(w.Commit, cotaltest.Name.Bucket("records"))
	row := ep.Obligation{State: ep.Accepted, OpID: "x", MappingRevision: 1}
	if strings.HasSuffix(stage, "provisional") || strings.HasPrefix(stage, "decided") {
		row.State = ep.Provisional
	}
	if strings.HasPrefix(stage, "self") {
		row.Decision, row.CommitKey, row.CommitBaseRevision, row.PolicyRevision = ep.BySelf, commitKey(work), new(uint64), 1
		row.CommitValue, row.CommitDigest = ep.CommitValue{Enc: "b64u", Bytes: "e30"}, ep.Digest([]byte("{}"))
		if put(t, w.Records, work.ObligationKey(target.UID), row); stage == "self-superseded" {
			put(t, own, row.CommitKey, "other")
		}
		return
	}
	d := &ep.Decision{V: 1, ID: work.ID, Decision: ep.Accepted, Fingerprint: ep.Digest([]byte(work.ID)), Caller: work.Caller, SourceSeq: 1,
		Request: &ep.Request{ID: work.ID}, Target: new(target.Target()), Route: ep.Effects}
	if strings.HasSuffix(stage, "job") {
		d.Route, d.WorkExpiry, row.PolicyRevision = "pool.main", time.Now().Add(time.Hour).UnixMilli(), 1
	} else if stage == "action" {
		d.Request.GoalID = work.ID
	} else if stage == "untargeted" {
		d.Target = nil
	}
	row.Decision, row.Fingerprint, row.SourceSeq, row.Route = ep.ByFact, d.Fingerprint, d.SourceSeq, d.Route
	if put(t, w.Records, work.ObligationKey(target.UID), row); stage != "provisional" {
		put(t, w.Facts, work.Fact("dec"), d)
	}
	if d.Pool() != "" && row.State == ep.Accepted {
		cotaltest.Must(w.Items.Create(t.Context(), work.Item("main"), cotaltest.Must(d.Item())(t)))(t)
	}
	lease := ep.Lease{V: 1, SourceSeq: 1, Attempt: 1, FencingToken: 1}
	switch stage {
	case "committed-job": // the owner died before storing the fact
		lease.Settled = &ep.Settlement{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: 1, Disposition: ep.WorkCommitted}
		fallthrough
	case "leased-job":
		put(t, own, work.LeaseKey("main"), lease)
	case "ran":
		put(t, store.Stream(w.Commit, w.Facts.Name), work.Fact("eff"),
			ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: 1, Outcome: "ran"})
	}
}

func (w world) target(t *testing.T, name string, stages ...string) ep.Caller {
	target := ep.Caller{ID: "local.target", UID: name + strings.Repeat("0", 26-len(name))}
	for _, stage := range stages {
		w.leave(t, target, stage)
	}
	return target
}

// ends describes the current state of each stage's work.
func (w world) ends(t *testing.T, target ep.Caller, stages ...string) map[string]string {
	all := map[string]string{}
	for _, stage := range stages {
		work := w.work(target, stage)
		stored := w.Stored(t, work)
		words := []string{w.Rows(t, work.ObligationKey("*"))[0].State}
		for _, kind := range []string{"dec", "eff", "result", "lease", "wrk"} {
			for _, word := range []string{"rejected", "cancelled", "ran", "retired", "committed"} {
				if strings.Contains(stored[kind], `:"`+word+`"`) {
					words = append(words, kind+":"+word)
				}
			}
		}
		if stored["item"] != "" {
			words = append(words, "in the pool")
		}
		if e := cotaltest.Must(w.Records.Get(t.Context(), commitKey(work)))(t); e.Seq != 0 {
			words = append(words, string(e.Data))
		}
		all[stage] = strings.Join(words, " ")
	}
	return all
}

var retired = map[string]string{
	"provisional":      "rejected dec:rejected",
	"decided":          "terminal eff:cancelled",
	"decided-job":      "terminal lease:retired wrk:retired",
	"effect":           "terminal eff:cancelled",
	"action":           "terminal result:cancelled",
	"job":              "terminal lease:retired wrk:retired",
	"leased-job":       "terminal lease:retired wrk:retired",
	"committed-job":    "terminal lease:committed wrk:committed",
	"ran":              "terminal eff:ran",
	"self-provisional": "rejected",
	"self-accepted":    "terminal {}",
	"self-superseded":  `terminal "other"`,
}

// awaitEnds polls ends, because an acknowledged item leaves its stream with a delay.
func (w world) awaitEnds(t *testing.T, target ep.Caller, want map[string]string) {
	t.Helper()
	natstest.Await(t, func() string {
		if diff := cmp.Diff(want, w.ends(t, target, slices.Collect(maps.Keys(want))...)); diff != "" {
			return fmt.Sprintf("%s: %s", target.UID, diff)
		}
		return ""
	})
}
