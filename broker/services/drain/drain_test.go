//go:build integration

package drain_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/broker/services/admission"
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

func TestDrain(t *testing.T) {
	w := newWorld(t, 1)
	t.Run("order", w.testOrder)
	t.Run("no obligations", w.testNoObligations)
	t.Run("fence fails", w.testFenceFails)
	t.Run("shared pool", w.testSharedPool)
	t.Run("policy", w.testPolicy)
	t.Run("damage", w.testDamage)
	t.Run("foreign acceptance", w.testForeignAcceptance)
	t.Run("order of a settlement", w.testSettlementOrder)
	t.Run("another writer comes first", w.testLostWrite)
	t.Run("repair of a pool", w.testRepair)
	t.Run("lost acknowledgement", w.testLostAck)
	t.Run("edited durable", w.testEditedDurable)
	t.Run("damaged terminal", w.testDamagedTerminal)
	t.Run("far behind", w.testFarBehind)
	t.Run("pool without a durable", w.testNoDurable)
}

func (w world) testOrder(t *testing.T) {
	target, a := w.target(t, "order", stages...), w.attempt(t)
	ok(t, a.Retire(t.Context(), "op1", target.UID))
	w.awaitEnds(t, target, retired)
	var got []string
	for events := a.events; len(events) > 0; { // consecutive events of one kind may come in any order
		n := 1
		for n < len(events) && events[n][:4] == events[0][:4] {
			n++
		}
		got, events = append(got, strings.Join(slices.Compact(slices.Sorted(slices.Values(events[:n]))), ", ")), events[n:]
	}
	want := []string{"scan", "login epapl <nil>, login epcan <nil>, login eprec <nil>", "scan", "evict epapl, evict epcan, evict eprec",
		"login epcln [main], login epexe [main]", "revoke 2", "evict epcln, evict epexe"}
	if diff := cmp.Diff(want, got); diff != "" || slices.ContainsFunc(a.conns, (*nats.Conn).IsConnected) {
		t.Errorf("a login is still open, or: %s", diff)
	}
	var result ep.Result
	cotaltest.Must(duty.Read(t.Context(), w.Facts, w.work(target, "action").Fact("goal", "result"), &result))(t)
	if by := `{"cancelledBy":{"opId":"op1","target":"` + target.UID + `"}}`; string(result.Data) != by || result.OutcomeDigest != ep.Digest([]byte(by)) {
		t.Errorf("got the result %s with the digest %s", result.Data, result.OutcomeDigest)
	}
	again := w.attempt(t) // simulates a crash: the retry must evict the first attempt's principals again
	ok(t, again.Retire(t.Context(), "op1", target.UID))
	if slices.Sort(again.events); fmt.Sprint(again.events) != "[evict epapl evict epcan evict epcln evict epexe evict eprec scan]" {
		t.Errorf("a second attempt: got %v", again.events)
	}
}

func (w world) testNoObligations(t *testing.T) {
	a := w.attempt(t)
	a.Dial = nil
	if ok(t, a.Retire(t.Context(), "op", w.target(t, "none").UID)); fmt.Sprint(a.events) != "[scan]" {
		t.Errorf("got %v, want one scan", a.events)
	}
}

// The drain must fail while one of its principals may still be connected, so that no frontier is recorded.
func (w world) testFenceFails(t *testing.T) {
	target, silent := w.target(t, "fence", "effect", "job"), errors.New("a server is silent")
	for _, step := range []string{"epcan", "revoke", "epcln", "epexe", "nothing"} {
		a, failing := w.attempt(t), func(name string) error { return map[bool]error{true: silent}[strings.Contains(name, step)] }
		a.Evict = func(_ context.Context, principal string) error { return failing(principal) }
		a.Revoke = func(context.Context, []*nats.Conn) error { return failing("revoke") }
		if err := a.Retire(t.Context(), "op", target.UID); errors.Is(err, silent) == (step == "nothing") {
			t.Errorf("%s fails: got %v", step, err)
		}
		if got := w.ends(t, target, "job")["job"]; step == "epcan" && got != "accepted in the pool" {
			t.Errorf("the cleaner has run before the fence: %s", got)
		}
	}
	w.awaitEnds(t, target, map[string]string{"job": retired["job"]})
}

// testSharedPool puts other targets' items before and after the target's. The owner holds one item of each kind.
func (w world) testSharedPool(t *testing.T) {
	ctx, owner := t.Context(), w.Owner()
	defer owner.Close()
	held, target := w.target(t, "held", "leased-job"), w.target(t, "shared", "leased-job")
	var holds []*store.Delivery
	for len(holds) < 2 {
		holds = append(holds, cotaltest.Must(owner.Fetch(ctx, 1, time.Minute))(t)...)
	}
	before := w.target(t, "before", "job")
	w.leave(t, target, "job")
	behind := w.target(t, "behind", "job")
	lease := w.Stored(t, w.work(held, "leased-job"))["lease"]

	ok(t, w.attempt(t).Retire(ctx, "op", target.UID))
	w.awaitEnds(t, target, map[string]string{"job": retired["job"], "leased-job": retired["leased-job"]})
	for other, stage := range map[ep.Caller]string{held: "leased-job", before: "job", behind: "job"} {
		w.awaitEnds(t, other, map[string]string{stage: "accepted in the pool"})
	}
	got := map[string]uint64{}
	for len(got) < 2 {
		for _, m := range cotaltest.Must(owner.Fetch(ctx, 10, time.Minute))(t) {
			got[m.Subject], holds = m.Attempt, append(holds, m)
		}
	}
	want := map[string]uint64{w.work(before, "job").Item("main"): 2, w.work(behind, "job").Item("main"): 1}
	if diff := cmp.Diff(want, got) + cmp.Diff(lease, w.Stored(t, w.work(held, "leased-job"))["lease"]); diff != "" {
		t.Error(diff)
	}
	for _, m := range holds {
		ok(t, m.Answer(ctx, store.Ack))
	}
}

func (w world) testPolicy(t *testing.T) {
	target := w.target(t, "policy", stages...)
	ok(t, w.attempt(t).Policy(t.Context(), endpoint))
	w.awaitEnds(t, target, map[string]string{"provisional": "provisional", "effect": "accepted", "job": "accepted in the pool",
		"decided-job": "accepted in the pool", "self-provisional": "rejected", "self-accepted": "terminal {}"})
}

func (w world) testDamage(t *testing.T) {
	bare := w.target(t, "bare", "effect")
	put(t, store.Stream(w.Commit, w.Facts.Name), w.work(bare, "effect").Fact("eff"), map[string]int{"v": 1})
	open := w.target(t, "open")
	put(t, w.Records, w.work(open, "x").ObligationKey(open.UID), map[string]string{"state": "terminal"})
	for _, target := range []ep.Caller{bare, open, w.target(t, "untargeted", "untargeted")} {
		err := w.attempt(t).Retire(t.Context(), "op", target.UID)
		if !errors.Is(err, ledger.ErrCorrupt) || !errors.Is(err, admission.ErrDamaged) || !strings.Contains(err.Error(), target.UID) {
			t.Errorf("%s: got %v", target.UID, err)
		}
	}
}

// An entry under the retiring lifecycle does not let the drain end work whose acceptance names another target, or is not the entry's.
func (w world) testForeignAcceptance(t *testing.T) {
	for _, stage := range []string{"effect", "action", "job"} {
		for name, change := range map[string]func(*ep.Obligation){
			"target":      func(*ep.Obligation) {},
			"fingerprint": func(row *ep.Obligation) { row.Fingerprint = ep.Digest(nil) },
			"sequence":    func(row *ep.Obligation) { row.SourceSeq++ },
			"route":       func(row *ep.Obligation) { row.Route = "pool.other" },
		} {
			target := w.target(t, name+stage, stage)
			work := w.work(target, stage)
			var row ep.Obligation
			cotaltest.Must(duty.Read(t.Context(), w.Records, work.ObligationKey(target.UID), &row))(t)
			if change(&row); name == "target" {
				target = w.target(t, "other"+stage)
			}
			cotaltest.Must(w.Records.Append(t.Context(), work.ObligationKey(target.UID), cotaltest.Must(ep.Marshal(row))(t), nil))(t)
			err := w.attempt(t).Retire(t.Context(), "op", target.UID)
			if got := w.Stored(t, work); !errors.Is(err, admission.ErrDamaged) || got["eff"]+got["result"]+got["lease"]+got["wrk"] != "" {
				t.Errorf("%s with another %s: got %v and %v", stage, name, err, got)
			}
		}
	}
}

// The lease is settled first, then its fact is stored, and only then is the item acknowledged.
func (w world) testSettlementOrder(t *testing.T) {
	target, b := w.target(t, "settlement", "job"), cotaltest.NewBreaker()
	ok(t, w.attempt(t, b.Option()).Retire(t.Context(), "op", target.UID))
	var got []string
	for _, subject := range b.Writes() {
		for _, kind := range []string{"lease", "wrk", "ACK", "oblig"} {
			if strings.Contains(subject, "."+kind+".") {
				got = append(got, kind)
			}
		}
	}
	if diff := cmp.Diff([]string{"lease", "wrk", "ACK", "oblig"}, slices.Compact(got)); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
}

// Another writer stores its value between the drain's read and the drain's write. That value stands, and is not written again.
func (w world) testLostWrite(t *testing.T) {
	facts, own := store.Stream(w.Commit, w.Facts.Name), store.Bucket(w.Commit, cotaltest.Name.Bucket("records"))
	for i, c := range []struct{ stage, value, want string }{
		{"self-accepted", `"other"`, `terminal "other"`},
		{"self-accepted", `{}`, "terminal {}"},
		{"effect", "", "terminal eff:ran"},
	} {
		target, b, ended := w.target(t, fmt.Sprint("lost", i, "x"), c.stage), cotaltest.NewBreaker(), make(chan error, 1)
		work := w.work(target, c.stage)
		in, key, value := own, commitKey(work), []byte(c.value)
		if c.stage == "effect" {
			ran := ep.Effect{V: 1, ID: work.ID, Fingerprint: ep.Digest([]byte(work.ID)), Caller: work.Caller, SourceSeq: 1, Outcome: "ran"}
			in, key, value = facts, work.Fact("eff"), cotaltest.Must(ep.Marshal(ran))(t)
		}
		b.FreezeBefore(1)
		go func() { ended <- w.attempt(t, b.Option()).Retire(t.Context(), "op", target.UID) }()
		select {
		case <-b.Tripped():
		case err := <-ended:
			t.Fatalf("%s: the drain has ended without a write: %v", c.stage, err)
		}
		first := cotaltest.Must(in.Update(t.Context(), key, value, 0))(t)
		b.Thaw()
		ok(t, <-ended)
		w.awaitEnds(t, target, map[string]string{c.stage: c.want})
		if last := cotaltest.Must(in.Get(t.Context(), key))(t).Seq; last != first {
			t.Errorf("%s: got revision %d, want the other writer's %d", key, last, first)
		}
	}
}

// The drain enqueues the item of an acceptance only if that acceptance matches its entry and has not expired.
func (w world) testRepair(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*ep.Obligation)
		later  time.Duration
		want   error
	}{
		"sound":    {func(*ep.Obligation) {}, 0, nil},
		"expired":  {func(*ep.Obligation) {}, 2 * time.Hour, nil},
		"other":    {func(row *ep.Obligation) { row.Fingerprint = ep.Digest(nil) }, 0, nil},
		"sequence": {func(row *ep.Obligation) { row.SourceSeq++ }, 0, admission.ErrDamaged},
		"route":    {func(row *ep.Obligation) { row.Route = "pool.other" }, 0, admission.ErrDamaged},
	} {
		target, a := w.target(t, "repair"+name, "decided-job"), w.attempt(t)
		work, row, got, want := w.work(target, "decided-job"), ep.Obligation{}, "", ""
		cotaltest.Must(duty.Read(t.Context(), w.Records, work.ObligationKey(target.UID), &row))(t)
		c.change(&row)
		cotaltest.Must(w.Records.Append(t.Context(), work.ObligationKey(target.UID), cotaltest.Must(ep.Marshal(row))(t), nil))(t)
		scan := a.Scan
		a.Now = func() time.Time { return time.Now().Add(c.later) }
		a.Scan = func(ctx context.Context, pattern string) ([]ledger.Row, error) { // the last scan follows the repair, and precedes the cleaner
			got = string(cotaltest.Must(w.Items.Get(ctx, work.Item("main")))(t).Data)
			return scan(ctx, pattern)
		}
		if name == "sound" {
			want = string(cotaltest.Must(w.Decision(t, work).Item())(t))
		}
		if err := a.Retire(t.Context(), "op", target.UID); !errors.Is(err, c.want) || got != want {
			t.Errorf("%s: got %v and the item %q, want %v and %q", name, err, got, c.want, want)
		}
	}
}

// ackLoser is a dialer whose connections lose one acknowledgement in all.
type ackLoser struct{ lost atomic.Bool }

type ackLosingConn struct {
	net.Conn
	loser *ackLoser
}

func (l *ackLoser) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return ackLosingConn{conn, l}, err
}

func (c ackLosingConn) Write(data []byte) (int, error) {
	if ack := []byte("\r\n+ACK\r\n"); bytes.Contains(data, ack) && !c.loser.lost.Swap(true) {
		data = bytes.Replace(data, []byte("PUB $JS.ACK."), []byte("PUB $JS.XXX."), 1) // the cleaner may not publish there
	}
	return c.Conn.Write(data)
}

// The cleaner waits for the broker to confirm an acknowledgement, and so repeats one that was lost.
func (w world) testLostAck(t *testing.T) {
	target, loser := w.target(t, "ack", "job"), new(ackLoser)
	quiet := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	ok(t, w.attempt(t, nats.SetCustomDialer(loser), quiet).Retire(t.Context(), "op", target.UID))
	if w.awaitEnds(t, target, map[string]string{"job": retired["job"]}); !loser.lost.Load() {
		t.Error("no acknowledgement was lost")
	}
}

// The cleaner refuses a pool whose durable was edited, and goes on when it is restored.
func (w world) testEditedDurable(t *testing.T) {
	target, pool := w.target(t, "edited", "job"), w.Owner()
	provisioner := w.space.Dial("provisioner", "authority", map[string]any{"endpoint": endpoint, "pools": []any{"main"}})
	config := cotaltest.Must(pool.Info(t.Context()))(t).Config
	for _, c := range []struct {
		maxDeliver int
		want       error
		end        string
	}{{3, store.ErrEdited, "accepted lease:retired wrk:retired in the pool"}, {-1, nil, retired["job"]}} {
		config.MaxDeliver = c.maxDeliver
		body := cotaltest.Must(json.Marshal(map[string]any{"stream_name": pool.Stream, "config": config}))(t)
		subject := ep.Join("$JS.API.CONSUMER.CREATE", pool.Stream, pool.Name, config.FilterSubject)
		ok(t, store.Request(t.Context(), provisioner, &nats.Msg{Subject: subject, Data: body}, nil))
		if err := w.attempt(t).Retire(t.Context(), "op", target.UID); !errors.Is(err, c.want) {
			t.Errorf("max_deliver %d: got %v, want %v", c.maxDeliver, err, c.want)
		}
		w.awaitEnds(t, target, map[string]string{"job": c.end})
	}
}

// The cleaner reads the terminal fact itself, and acknowledges nothing if that fact is malformed. testSettlementOrder is the control.
func (w world) testDamagedTerminal(t *testing.T) {
	target, b := w.target(t, "terminal", "job"), cotaltest.NewBreaker()
	put(t, store.Stream(w.Commit, w.Facts.Name), w.work(target, "job").Fact("wrk.main"), map[string]int{"v": 1})
	err := w.attempt(t, b.Option()).Retire(t.Context(), "op", target.UID)
	if !errors.Is(err, admission.ErrDamaged) || strings.Contains(fmt.Sprint(b.Writes()), "$JS.ACK.") {
		t.Errorf("got %v after the writes %v", err, b.Writes())
	}
}

// The drain must finish although the cleaner cannot reach the target's item, and the owner must get all earlier items.
func (w world) testFarBehind(t *testing.T) {
	for i := range 600 {
		cotaltest.Must(w.Items.Create(t.Context(), w.work(ep.Caller{UID: "other"}, fmt.Sprint(i)).Item("main"), nil))(t)
	}
	var own []string // many items of the target, so that the cleaner pulls large batches
	for i := range 40 {
		own = append(own, fmt.Sprint(i, "-job"))
	}
	target, owner := w.target(t, "far", own...), w.Owner()
	defer owner.Close()
	ok(t, w.attempt(t).Retire(t.Context(), "op", target.UID))
	w.awaitEnds(t, target, map[string]string{"0-job": retired["job"] + " in the pool"})
	for others := 0; others < 600; {
		batch := cotaltest.Must(owner.Fetch(t.Context(), 256, 20*time.Second))(t)
		if len(batch) == 0 {
			t.Fatalf("the owner got %d of 600", others)
		}
		for _, m := range batch {
			others += strings.Count(m.Subject, ".other-")
		}
	}
}

func (w world) testNoDurable(t *testing.T) {
	target, pool := w.target(t, "nodurable", "job"), w.Owner()
	provisioner := w.space.Dial("provisioner", "authority", map[string]any{"endpoint": endpoint, "pools": []any{"main"}})
	ok(t, store.Request(t.Context(), provisioner, &nats.Msg{Subject: ep.Join("$JS.API.CONSUMER.DELETE", pool.Stream, pool.Name)}, nil))
	ok(t, w.attempt(t).Retire(t.Context(), "op", target.UID))
	w.awaitEnds(t, target, map[string]string{"job": retired["job"] + " in the pool"})
}

func TestKilledBeforeEachWrite(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			w := newWorld(t, servers)
			for i, stage := range stages {
				for n, killed := 1, true; killed; n++ {
					target, b := w.target(t, fmt.Sprintf("s%dw%dx", i, n), stage), cotaltest.NewBreaker()
					b.KillBefore(n)
					err := w.attempt(t, b.Option()).Retire(t.Context(), "op", target.UID)
					if killed = len(b.Writes()) == n; killed == (err == nil) || n == 1 && !killed {
						t.Fatalf("%s, write %d: got %v after %v", stage, n, err, b.Writes())
					} else if killed {
						ok(t, w.attempt(t).Retire(t.Context(), "op", target.UID))
					}
					w.awaitEnds(t, target, map[string]string{stage: retired[stage]})
				}
			}
		})
	}
}
