//go:build integration

package drain_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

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
