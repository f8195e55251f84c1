//go:build integration

package admission_test

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var ok = cotaltest.OK

const endpoint = "com.acme.jobs"

type world struct {
	*cotaltest.Journal
	space        *cotaltest.Space
	alice        ep.Caller
	registration store.Store
	own          store.Store // the records that commits write
}

func anyPolicy(ep.Policy, uint64) error { return nil }

func (w world) work(id string) ep.Work {
	return ep.Work{Space: cotaltest.Name, Endpoint: endpoint, Caller: w.alice, ID: id}
}

func (w world) acceptance(id string) *ep.Decision {
	return &ep.Decision{V: 1, ID: id, Decision: ep.Accepted, Fingerprint: ep.Digest([]byte(id)), Caller: w.alice, SourceSeq: 7, Route: ep.Effects,
		Request: &ep.Request{ID: id}, Target: new(w.alice.Target())}
}

func (w world) states(t *testing.T, id string) (states string) {
	for _, r := range w.Rows(t, w.work(id).ObligationKey("*")) {
		states += r.State
	}
	return states
}

// govern edits the governance head, and returns a function that restores it.
func (w world) govern(t *testing.T, change func(*ep.Govern)) (undo func()) {
	var before []byte
	cotaltest.Must(w.registration.Edit(t.Context(), ep.GovernKey(endpoint), func(old store.Entry) ([]byte, error) {
		var g ep.Govern
		before = old.Data
		ok(t, ep.Unmarshal(old.Data, &g))
		change(&g)
		return ep.Marshal(g)
	}))(t)
	return func() { cotaltest.Must(w.registration.Append(t.Context(), ep.GovernKey(endpoint), before, nil))(t) }
}

func stage(g *ep.Govern) { g.PendingPolicyKey, g.PendingPolicyRevision = g.EnforcedPolicyKey, 1 }

func TestMediator(t *testing.T) {
	s := cotaltest.New(t, cotaltest.Options{})
	j, records := s.Journal(endpoint, ep.Policy{Capacity: 5}), cotaltest.Name.Bucket("records")
	registration := s.Dial("registration", "authority", map[string]any{"endpoint": endpoint, "instance": strings.Repeat("i", 26)})
	w := world{j, s, s.Submitter("alice").Caller, store.Bucket(registration, records), store.Bucket(j.Commit, records)}
	t.Run("create fence", w.testCreateFence)
	t.Run("heads", w.testHeads)
	t.Run("join", w.testJoin)
	t.Run("recheck", w.testRecheck)
	t.Run("moved head", w.testMovedHead)
	t.Run("commit", w.testCommit)
	t.Run("stored rows", w.testStoredRows)
	t.Run("commit rejected", w.testCommitRejected)
	t.Run("commit killed", w.testCommitKilled)
	t.Run("forged commit", w.testForgedCommit)
	t.Run("executor", w.testExecutor)
	t.Run("executor without pool work", w.testExecutorWithoutPoolWork)
	t.Run("completions", w.testCompletions)
	t.Run("sweep", w.testSweep)
}

func (w world) testCreateFence(t *testing.T) {
	refused := func(id string, c admission.Claim, want ep.Code) {
		t.Helper()
		c.Caller = w.alice
		if _, err := w.Mediator.Admit(t.Context(), c, w.acceptance(id)); ep.CodeOf(err) != want || (w.states(t, id) == "") == (want == "") {
			t.Errorf("%s: got %v and the rows %q, want %q", id, err, w.states(t, id), want)
		}
	}
	refused("neither", admission.Claim{}, ep.BadRequest)
	refused("old", admission.Claim{Target: new(ep.Caller{ID: w.alice.ID, UID: strings.Repeat("a", 26)}.Target())}, ep.Expired)
	undo := w.govern(t, stage)
	refused("staged", admission.Claim{Under: anyPolicy}, ep.FailedPrecondition)
	refused("staged-target-only", admission.Claim{Target: new(w.alice.Target())}, "")
	undo()
	undo = w.govern(t, func(g *ep.Govern) { g.EnforcedPolicyRevision++ })
	refused("other-revision", admission.Claim{Under: anyPolicy}, ep.Internal)
	undo()
	key := ep.PolicyKey(endpoint, []byte(`{"capacity":1}`))
	forged := cotaltest.Must(w.registration.Create(t.Context(), key, []byte(`{"capacity":1000}`)))(t)
	undo = w.govern(t, func(g *ep.Govern) { g.EnforcedPolicyKey, g.EnforcedPolicyRevision = key, forged.Seq })
	refused("other-bytes", admission.Claim{Under: anyPolicy}, ep.Internal)
	undo()
	key = ep.PolicyKey(endpoint, []byte(`{"capacity":2}`))
	deleted := cotaltest.Must(w.registration.Append(t.Context(), key, nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	undo = w.govern(t, func(g *ep.Govern) { g.EnforcedPolicyKey, g.EnforcedPolicyRevision = key, deleted })
	refused("deleted", admission.Claim{Under: anyPolicy}, ep.Internal)
	undo()
	refused("enforced", admission.Claim{Under: anyPolicy}, "")
	other := admission.New(w.Records.Conn, cotaltest.Name, "com.acme.other", time.Now) // the endpoint comes from the mediator, not from the claim
	_, err := other.Admit(t.Context(), admission.Claim{Caller: w.alice, Under: anyPolicy}, w.acceptance("other"))
	if ep.CodeOf(err) != ep.FailedPrecondition {
		t.Errorf("an endpoint without a policy of its own: got %v", err)
	}
}

// testHeads writes heads directly, including ones that no plane would write.
func (w world) testHeads(t *testing.T) {
	ctx, zed, marker := t.Context(), ep.Caller{ID: "local.zed", UID: w.alice.UID}, nats.Header{"KV-Operation": {"DEL"}}
	minter := w.space.Dial("lifecycle-minter", "authority", map[string]any{"owner": "local", "actor": "zed", "uid": zed.UID})
	heads := store.Bucket(minter, cotaltest.Name.Bucket("records"))
	sound := `{"owner":"local","actor":"zed","lifecycleUid":"` + zed.UID + `","processEpoch":1,"state":"active","mappingRevision":999}`
	for _, c := range []struct {
		old, next string
		header    nats.Header
		want      ep.Code
	}{
		{"", "", nil, ""}, {"active", "retiring", nil, ep.Expired}, {"active", "retired", nil, ep.Expired},
		{"zed", "eve", nil, ep.Internal}, {"local", "u_" + zed.UID, nil, ep.Internal}, {sound, "", marker, ep.Internal},
	} {
		revision := cotaltest.Must(heads.Append(ctx, ep.MappingKey(zed.ID), []byte(strings.Replace(sound, c.old, c.next, 1)), c.header))(t)
		if head, err := w.Mediator.Current(ctx, zed.Target()); ep.CodeOf(err) != c.want || err == nil && head.Revision != revision {
			t.Errorf("%q for %q: the mediator got %v, %v", c.next, c.old, head, err)
		}
		if head, err := duty.Mapping(ctx, w.Records, zed.ID); (err != nil) != (c.want == ep.Internal) || err == nil && head.Revision != revision {
			t.Errorf("%q for %q: the other services got %v, %v", c.next, c.old, head, err)
		}
	}
	defer w.govern(t, func(*ep.Govern) {})()
	cotaltest.Must(w.registration.Append(ctx, ep.GovernKey(endpoint), nil, marker))(t)
	if _, _, err := w.Mediator.Policy(ctx); ep.CodeOf(err) != ep.Internal {
		t.Errorf("a marker on the governance head: got %v", err)
	}
}

func (w world) testJoin(t *testing.T) {
	ctx, claim, d := t.Context(), admission.Claim{Caller: w.alice, Target: new(w.alice.Target())}, w.acceptance("join")
	first := cotaltest.Must(w.Mediator.Admit(ctx, claim, d))(t)
	d.SourceSeq++ // a second copy of the submission
	if diff := cmp.Diff(first.Row(), cotaltest.Must(w.Mediator.Admit(ctx, claim, d))(t).Row()); diff != "" {
		t.Error(diff)
	}
	within, cancel := first.Within(ctx)
	defer cancel()
	if end, bounded := within.Deadline(); !bounded || time.Until(end) > time.Minute {
		t.Errorf("the proof lasts until %v", end)
	}
	for _, other := range []ep.Decision{{ID: d.ID, Fingerprint: ep.Digest(nil), Route: d.Route},
		{ID: d.ID, Fingerprint: d.Fingerprint, Route: "pool.main"}} {
		other.SourceSeq = 9
		if _, err := w.Mediator.Admit(ctx, claim, &other); ep.CodeOf(err) != ep.Conflict {
			t.Errorf("got %v, want a conflict", err)
		}
	}
}

// testRecheck changes a head after the mediator's first read, as a retirement would that finishes before the row exists.
func (w world) testRecheck(t *testing.T) {
	bob := w.space.Submitter("bob")
	for id, want := range map[string]ep.Code{"retired": ep.Expired, "staged": ep.FailedPrecondition, "promoted": ep.FailedPrecondition} {
		undo, claim, d := func() {}, admission.Claim{Caller: w.alice}, w.acceptance("recheck-"+id)
		if id == "retired" {
			claim.Target = new(bob.Target())
		}
		claim.Under = func(ep.Policy, uint64) error {
			switch id {
			case "retired":
				return w.space.Retire("bob")
			case "staged":
				undo = w.govern(t, stage)
			default:
				undo = w.govern(t, func(g *ep.Govern) { g.EnforcedPolicyRevision++ })
			}
			return nil
		}
		proof, err := w.Mediator.Admit(t.Context(), claim, d)
		undo()
		if fact := w.Decision(t, w.work(d.ID)); proof != nil || ep.CodeOf(err) != want || fact.Error.Code != want || w.states(t, d.ID) != ep.Rejected {
			t.Errorf("%s: got %v, the fact %v and the row %s", id, err, fact.Error, w.states(t, d.ID))
		}
	}
}

// testMovedHead writes a head again after the mediator's first read. It stays active, as after a takeover.
func (w world) testMovedHead(t *testing.T) {
	ctx, yan := t.Context(), ep.Caller{ID: "local.yan", UID: strings.Repeat("y", 26)}
	minter := w.space.Dial("lifecycle-minter", "authority", map[string]any{"owner": "local", "actor": "yan", "uid": yan.UID})
	write := func() error {
		head := `{"owner":"local","actor":"yan","lifecycleUid":"` + yan.UID + `","processEpoch":1,"state":"active"}`
		_, err := store.Bucket(minter, cotaltest.Name.Bucket("records")).Append(ctx, ep.MappingKey(yan.ID), []byte(head), nil)
		return err
	}
	ok(t, write())
	for _, c := range []struct {
		id      string
		between func() error
		want    []any
	}{
		{"unmoved", func() error { return nil }, []any{ep.Code(""), true, ep.Provisional}},
		{"moved", write, []any{ep.Expired, false, ep.Rejected}},
	} {
		claim := admission.Claim{Caller: w.alice, Target: new(yan.Target()), Under: func(ep.Policy, uint64) error { return c.between() }}
		proof, err := w.Mediator.Admit(ctx, claim, w.acceptance(c.id))
		if diff := cmp.Diff(c.want, []any{ep.CodeOf(err), proof != nil, w.states(t, c.id)}); diff != "" {
			t.Errorf("%s: %s", c.id, diff)
		}
	}
}

func (w world) publish(t *testing.T, in store.Store, key string, value any) {
	cotaltest.Must(in.Create(t.Context(), key, cotaltest.Must(ep.Marshal(value))(t)))(t)
}

func (w world) testExecutor(t *testing.T) {
	own, foreign := &ep.Retirement{OpID: "op", Target: w.alice.UID}, &ep.Retirement{OpID: "op", Target: strings.Repeat("f", 26)}
	for i, c := range []struct {
		pool      string
		by        *ep.Retirement
		now       int64
		committed bool
		want      string
	}{
		{"main", own, 1, false, ep.WorkRetired},
		{"main", own, 1, true, ep.WorkCommitted},
		{"main", foreign, 100, false, ep.WorkExpired},
		{"main", foreign, 99, false, ""},
		{"other", own, 100, false, ""},
	} {
		d := w.acceptance(fmt.Sprint("item", i))
		d.Route, d.WorkExpiry = "pool.main", 100
		work := w.work(d.ID)
		if w.publish(t, w.Facts, work.Fact("dec"), d); c.committed {
			w.publish(t, w.own, work.LeaseKey("main"), ep.Lease{V: 1, SourceSeq: d.SourceSeq, Settled: &ep.Settlement{V: 1, ID: d.ID,
				Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, Disposition: ep.WorkCommitted}})
		}
		err, got := admission.SettleItem(t.Context(), w.Commit, work, c.pool, c.by, time.UnixMilli(c.now)), w.Stored(t, work)
		for _, kind := range []string{"lease", "wrk"} {
			if c.want == "" && (err == nil || got[kind] != "") || c.want != "" && !strings.Contains(got[kind], `"disposition":"`+c.want) {
				t.Errorf("%+v: got %v and the %s %s", c, err, kind, got[kind])
			}
		}
	}
}

// The first case of testExecutor is the control.
func (w world) testExecutorWithoutPoolWork(t *testing.T) {
	rejected := w.acceptance("rejected-item")
	rejected.Decision, rejected.Route, rejected.Request, rejected.Error = ep.Rejected, "pool.main", nil, &ep.Reason{Code: ep.Expired}
	for _, d := range []*ep.Decision{w.acceptance("effect-item"), rejected} {
		work := w.work(d.ID)
		w.publish(t, w.Facts, work.Fact("dec"), d)
		err := admission.SettleItem(t.Context(), w.Commit, work, "main", &ep.Retirement{OpID: "op", Target: w.alice.UID}, time.Now())
		if got := w.Stored(t, work); ep.CodeOf(err) != ep.FailedPrecondition || got["lease"]+got["wrk"] != "" {
			t.Errorf("%s: got %v and %v", d.ID, err, got)
		}
	}
}

// testCompletions changes one field of each kind of terminal fact at a time. Only the unchanged fact ends the work.
func (w world) testCompletions(t *testing.T) {
	type fields = map[string]any
	facts, n := store.Stream(w.Commit, cotaltest.Name.Stream("EPF")), 0
	own, foreign := ep.Retirement{OpID: "op", Target: w.alice.UID}, ep.Retirement{OpID: "op", Target: strings.Repeat("f", 26)}
	identity := []fields{{"v": 2}, {"id": "other"}, {"caller": ep.Caller{ID: "local.eve", UID: w.alice.UID}}, {"fingerprint": ep.Digest(nil)},
		{"sourceSeq": 8}}
	for _, c := range []struct {
		route, goal string
		sound       fields
		damage      []fields
	}{
		{ep.Effects, "", fields{"outcome": "ran"}, append(identity, fields{"outcome": nil}, fields{"cancelled": own}, fields{"unknown": 1})},
		{ep.Effects, "", fields{"outcome": "cancelled", "cancelled": own}, append(identity, fields{"cancelled": nil}, fields{"cancelled": foreign})},
		{"pool.main", "", fields{"disposition": ep.WorkCommitted}, append(identity, fields{"disposition": nil}, fields{"disposition": ep.WorkRetired})},
		{ep.Effects, "goal", fields{"state": ep.GoalSucceeded},
			[]fields{{"v": 2}, {"goalId": "other"}, {"fingerprint": ep.Digest(nil)}, {"state": ep.GoalRunning}}},
	} {
		for _, damage := range append([]fields{nil}, c.damage...) {
			n++
			d := w.acceptance(fmt.Sprint("completion", n))
			fact := fields{"v": 1, "id": d.ID, "caller": d.Caller, "fingerprint": d.Fingerprint, "sourceSeq": d.SourceSeq, "ts": 1}
			if d.Route = c.route; c.goal != "" {
				d.Request.GoalID, fact = d.ID, fields{"v": 1, "goalId": d.ID, "fingerprint": d.Fingerprint, "ts": 1}
			}
			maps.Copy(fact, c.sound)
			maps.Copy(fact, damage)
			maps.DeleteFunc(fact, func(_ string, value any) bool { return value == nil })
			w.publish(t, facts, admission.Completion(cotaltest.Name, endpoint, d), fact)
			end, err := w.Mediator.End(t.Context(), d)
			if (end == admission.Ended) != (damage == nil) || errors.Is(err, admission.ErrDamaged) != (damage != nil) {
				t.Errorf("%v with %v: got %v, %v", c.sound, damage, end, err)
			}
		}
	}
}

// testSweep also shows that a provisional row never times out: the sweeper's clock is a year ahead.
func (w world) testSweep(t *testing.T) {
	ctx, facts := t.Context(), store.Stream(w.Commit, cotaltest.Name.Stream("EPF"))
	ran := func(d *ep.Decision) ep.Effect {
		return ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, Outcome: "ran"}
	}
	want := map[string]string{"undecided": ep.Provisional, "refused": ep.Rejected, "running": ep.Accepted, "ran": ep.Terminal, "bare": ep.Accepted}
	for id := range want {
		d := w.acceptance(id)
		proof := cotaltest.Must(w.Mediator.Admit(ctx, admission.Claim{Caller: w.alice, Target: d.Target}, d))(t)
		switch id {
		case "undecided":
		case "refused":
			d.Decision, d.Request, d.Error = ep.Rejected, nil, &ep.Reason{Code: ep.Expired}
			w.publish(t, w.Facts, w.work(id).Fact("dec"), d)
		default:
			w.publish(t, w.Facts, w.work(id).Fact("dec"), d)
			ok(t, w.Mediator.Follow(ctx, d, proof))
		}
	}
	w.publish(t, facts, w.work("ran").Fact("eff"), ran(w.acceptance("ran")))
	w.publish(t, facts, w.work("bare").Fact("eff"), ran(w.acceptance("ran")))
	var damage []string
	sweeper := admission.Sweeper{Damaged: func(err error) { damage = append(damage, err.Error()) },
		Mediator: admission.New(w.Records.Conn, cotaltest.Name, endpoint, func() time.Time { return time.Now().AddDate(1, 0, 0) })}
	check := func() {
		t.Helper()
		got := map[string]string{}
		for range 8 {
			ok(t, sweeper.Round(ctx))
		}
		for id := range want {
			got[id] = w.states(t, id)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	if check(); strings.Count(fmt.Sprint(damage), w.work("bare").Fact("eff")) != 1 {
		t.Errorf("the foreign completion is not named once: %v", damage)
	}
	w.publish(t, facts, w.work("running").Fact("eff"), ran(w.acceptance("running")))
	want["running"] = ep.Terminal
	check()
}
