//go:build integration

package admission_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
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

func (w world) writer(name string) admission.Claim {
	return admission.Claim{Caller: ep.Caller{ID: "local." + name, UID: w.alice.UID}, Under: anyPolicy}
}

// result returns the value of a record, followed by the states of the writer's rows.
func (w world) result(t *testing.T, key string, c admission.Claim) string {
	got := string(cotaltest.Must(w.own.Get(t.Context(), key))(t).Data)
	for _, r := range w.Rows(t, "oblig.*.*."+c.Caller.Tokens()+".*") {
		got += " " + r.State
	}
	return got
}

func (w world) testCommit(t *testing.T) {
	ctx, c, key := t.Context(), w.writer("commit"), "cp.com_acme_jobs.a.status"
	first := admission.Intent{Key: key, Value: []byte(`{"b":1, "a":2}`)}
	ok(t, w.Mediator.Commit(ctx, c, first, w.own.Update))
	ok(t, w.Mediator.Commit(ctx, c, first, w.own.Update))
	if err := w.Mediator.Commit(ctx, c, admission.Intent{Key: key, Value: []byte(`{}`)}, w.own.Update); ep.CodeOf(err) != ep.Conflict {
		t.Errorf("on an old revision: got %v", err)
	}
	undo := w.govern(t, stage)
	next := admission.Intent{Key: key, BaseRevision: cotaltest.Must(w.own.Get(ctx, key))(t).Seq, Value: []byte(`{}`)}
	if err := w.Mediator.Commit(ctx, c, next, w.own.Update); ep.CodeOf(err) != ep.FailedPrecondition {
		t.Errorf("under a staged policy: got %v", err)
	}
	undo()
	if diff := cmp.Diff(`{"b":1, "a":2} terminal terminal`, w.result(t, key, c)); diff != "" {
		t.Error(diff)
	}
	ok(t, w.Mediator.Commit(ctx, c, next, w.own.Update)) // the refused value on another base is another intent
	if diff := cmp.Diff(`{} terminal terminal terminal`, w.result(t, key, c)); diff != "" {
		t.Error(diff)
	}
}

// testStoredRows compares a row of each class with §13.8. It decodes without the package's types, so that the names are checked too.
func (w world) testStoredRows(t *testing.T) {
	type object = map[string]any
	ctx, c, d := t.Context(), w.writer("stored"), w.acceptance("stored")
	mapping, head := cotaltest.Must(w.Mediator.Current(ctx, w.alice.Target()))(t), ep.Govern{}
	cotaltest.Must(duty.Read(ctx, w.own, "govern.com_acme_jobs", &head))(t)
	policy := float64(head.EnforcedPolicyRevision)
	cotaltest.Must(w.Mediator.Admit(ctx, admission.Claim{Caller: c.Caller, Target: d.Target, Under: anyPolicy}, d))(t)
	// The value is not canonical, and its standard base64 has "+", "/" and padding.
	ok(t, w.Mediator.Commit(ctx, c, admission.Intent{Key: "cp.com_acme_jobs.stored.status", Value: []byte(`{"b":"???>>>", "a":2.0}`)}, w.own.Update))
	for key, want := range map[string]object{
		"oblig." + w.alice.UID + ".com_acme_jobs.local.stored." + c.Caller.UID + ".stored": {"state": "provisional", "decision": "epf",
			"mappingRevision": float64(mapping.Revision), "policyRevision": policy, "fingerprint": d.Fingerprint, "sourceSeq": 7.0, "route": "effects"},
		"oblig.ep.com_acme_jobs.local.stored." + c.Caller.UID + ".*": {"state": "terminal", "decision": "self", "policyRevision": policy,
			"commitKey": "cp.com_acme_jobs.stored.status", "commitBaseRevision": 0.0, "commitDigest": ep.Digest([]byte(`{"a":2,"b":"???>>>"}`)),
			"commitValue": object{"enc": "b64u", "bytes": "eyJiIjoiPz8_Pj4-IiwgImEiOjIuMH0"}},
	} {
		var got object
		ok(t, json.Unmarshal(cotaltest.Must(w.Records.Get(ctx, key))(t).Data, &got))
		want["opId"] = got["opId"]
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", key, diff)
		}
	}
}

// testCommitRejected rejects a writer's row between its proof and its acceptance, as a drain would.
func (w world) testCommitRejected(t *testing.T) {
	ctx, b, c, key := t.Context(), cotaltest.NewBreaker(), w.writer("late"), "cp.com_acme_jobs.late.status"
	login := duty.Login{Profile: admission.Profile, Account: duty.InAuthority, Params: duty.Params{"endpoint": endpoint}}
	nc := cotaltest.Must(w.space.Env(b.Option()).Connect(ctx, login))(t)
	defer nc.Close()
	b.FreezeBefore(2) // write 2 accepts the row
	ended := make(chan error, 1)
	go func() {
		ended <- admission.New(nc, cotaltest.Name, endpoint, time.Now).Commit(ctx, c, admission.Intent{Key: key, Value: []byte(`{}`)}, w.own.Update)
	}()
	select {
	case <-b.Tripped():
	case err := <-ended:
		t.Fatalf("the commit has ended before its second write: %v", err)
	}
	ok(t, w.Mediator.Recover(ctx, c.Caller, w.own.Update))
	b.Thaw()
	if diff := cmp.Diff([]any{ep.FailedPrecondition, " rejected"}, []any{ep.CodeOf(<-ended), w.result(t, key, c)}); diff != "" {
		t.Error(diff)
	}
}

func (w world) testCommitKilled(t *testing.T) {
	for n, want := range []string{"", " rejected", "{} terminal", "{} terminal"} { // killed before the row, its acceptance, the record, and the row's end
		b, c, key := cotaltest.NewBreaker(), w.writer(fmt.Sprint("killed", n)), fmt.Sprintf("cp.com_acme_jobs.killed%d.status", n)
		ctx, cancel := context.WithCancel(t.Context())
		dial := func(profile string) *nats.Conn {
			login := duty.Login{Profile: profile, Account: duty.InAuthority, Params: duty.Params{"endpoint": endpoint}}
			nc := cotaltest.Must(w.space.Env(b.Option()).Connect(ctx, login))(t)
			t.Cleanup(nc.Close)
			return nc
		}
		m, own := admission.New(dial(admission.Profile), cotaltest.Name, endpoint, time.Now), store.Bucket(dial("commit"), cotaltest.Name.Bucket("records"))
		b.KillBefore(n + 1)
		go func() { <-b.Tripped(); cancel() }()
		if err := m.Commit(ctx, c, admission.Intent{Key: key, Value: []byte(`{}`)}, own.Update); err == nil {
			t.Fatalf("write %d has not come", n+1)
		}
		left := w.result(t, key, c)
		ok(t, w.Mediator.Recover(t.Context(), w.writer("stranger").Caller, w.own.Update))
		if got := w.result(t, key, c); got != left {
			t.Errorf("another writer's recovery has changed %q to %q", left, got)
		}
		ok(t, w.Mediator.Recover(t.Context(), c.Caller, w.own.Update))
		if diff := cmp.Diff(want, w.result(t, key, c)); diff != "" {
			t.Errorf("killed before write %d: %s", n+1, diff)
		}
	}
}

func (w world) testForgedCommit(t *testing.T) {
	var head ep.Govern
	cotaltest.Must(duty.Read(t.Context(), w.own, ep.GovernKey(endpoint), &head))(t)
	policy := cotaltest.Must(w.own.Get(t.Context(), head.EnforcedPolicyKey))(t).Data
	inline := ep.CommitValue{Enc: "b64u", Bytes: base64.RawURLEncoding.EncodeToString(policy)}
	for i, c := range []struct {
		key   string
		value ep.CommitValue
		lands bool
	}{
		{"cp.com_acme_jobs.inline.status", inline, true},
		{"cp.com_acme_jobs.ref.status", ep.CommitValue{Enc: "ref", Key: head.EnforcedPolicyKey}, true},
		{"cp.com_acme_jobs.x.status", ep.CommitValue{Enc: "ref", Key: "cp.com_acme_jobs.inline.status"}, false},
		{"cp.com_acme_jobs.x.status", ep.CommitValue{Enc: "ref", Key: ep.PolicyKey(endpoint, nil)}, false},
		{"cp.com_acme_jobs.x.status", ep.CommitValue{Enc: "b64u", Bytes: "e30"}, false},
		{"cp.com_acme_other.x.status", inline, false},
		{"cp.com_acme_jobs.*.status", inline, false},
		{"cp.com_acme_jobs.status", inline, false},
		{"cp.com_acme_jobs.x.y.status", inline, false},
		{"cp.com_acme_jobs.x.spec", inline, false},
		{"svc.com_acme_jobs." + strings.Repeat("i", 26) + ".spec", inline, false},
		{"policy.com_acme_jobs.x.status", inline, false},
		{"lifecycle.com_acme_jobs.status", inline, false},
		{"lifecycle.local.status", inline, false},
		{"govern.com_acme_jobs", inline, false},
	} {
		r := admission.Row{Work: w.work(fmt.Sprint("forged", i)), Target: ep.NoTarget, Obligation: ep.Obligation{State: ep.Accepted, Decision: ep.BySelf,
			OpID: "x", PolicyRevision: 1, CommitKey: c.key, CommitBaseRevision: new(uint64), CommitValue: c.value, CommitDigest: ep.Digest(policy)}}
		r.Revision = cotaltest.Must(w.Records.Create(t.Context(), r.Key(), cotaltest.Must(ep.Marshal(r.Obligation))(t)))(t).Seq
		if landed, err := w.Mediator.Finish(t.Context(), &r, w.own.Update); landed != c.lands || errors.Is(err, admission.ErrDamaged) == c.lands {
			t.Errorf("%s from %v: got %t, %v", c.key, c.value, landed, err)
		}
	}
}
