//go:build integration

package records_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const name, token = "com.acme.build", "com_acme_build"

// space has one instance at epoch 1. Its writers report the result of each request.
type space struct {
	*cotaltest.Space
	t        *testing.T
	creds    []byte
	instance string
	results  chan string
}

func newSpace(t *testing.T) *space {
	s := &space{Space: cotaltest.New(t, cotaltest.Options{}), t: t, results: make(chan string, 64)}
	s.creds = cotaltest.Must(s.Register(ep.Definition{Endpoint: name,
		Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "ping"}}}}, "first", nil))(t)
	s.instance = s.InstanceOf(s.creds)
	return s
}

func (s *space) startWriters() {
	env := s.Env()
	env.Count = func(service, result string) {
		if service == "records" {
			s.results <- result
		}
	}
	s.ServicesIn(env, records.Start)
}

// asker returns a function that publishes a status request in the given epoch.
func (s *space) asker(epoch uint64) func(key, body string) uint64 {
	requests := store.Stream(s.DialInstance("space", name, ep.Incarnation{Instance: s.instance, Epoch: epoch}), cotaltest.Name.Stream("EPR"))
	return func(key, body string) uint64 {
		subject := cotaltest.Name.Subject("epr", token, s.instance, fmt.Sprint(epoch), key)
		return cotaltest.Must(requests.Append(s.t.Context(), subject, []byte(body), nil))(s.t)
	}
}

func (s *space) bucket(kind string) store.Store {
	return store.Bucket(s.Dial("record-writer", "authority", map[string]any{"kind": kind}), cotaltest.Name.Bucket("records"))
}

// moveHead changes the state of the instance's lifecycle, and nothing else.
func (s *space) moveHead(from, to string) {
	self := s.Connect(s.creds).Self()
	minter := s.Dial("lifecycle-minter", "authority", map[string]any{"owner": self.Principal().Owner, "actor": self.Principal().Actor, "uid": self.UID})
	heads := store.Bucket(minter, cotaltest.Name.Bucket("records"))
	cotaltest.Must(heads.Edit(s.t.Context(), ep.MappingKey(self.ID), func(old store.Entry) ([]byte, error) {
		return []byte(strings.Replace(string(old.Data), `"state":"`+from, `"state":"`+to, 1)), nil
	}))(s.t)
}

func TestWriters(t *testing.T) {
	s := newSpace(t)
	s.startWriters()
	ask := []func(string, string) uint64{1: s.asker(1), 2: s.asker(2)}
	buckets := map[string]store.Store{"svc": s.bucket("svc"), "goal": s.bucket("goal"), "cp": s.bucket("cp")}
	svc, cp := ep.ServiceKey(name, s.instance, "status"), ep.CheckpointKey(name, "t", "status")
	goal := ep.Join("goal", token, "local.alice", strings.Repeat("a", 26), "g.status")
	status := func(epoch int, state, more string) string {
		return fmt.Sprintf(`{"epoch":%d,"state":%q,"observedSpecRevision":0%s}`, epoch, state, more)
	}
	timer := func(state string, generation int, more string) string {
		return fmt.Sprintf(`{"state":%q,"timer":{"timerId":"t","generation":%d,"deadline":%d}%s}`, state, generation, tomorrow, more)
	}
	const restarts, seq = `,"restarts":[{"epoch":1,"at":5}]`, `,"sourceSeq":SEQ`
	for _, c := range []struct {
		what         string
		epoch        int
		key          string
		before, body string // before is stored first, unless it is ""
		result, want string // an empty want means that the record is unchanged
		do           func()
	}{
		{"junk", 1, svc, "", "{", "bad-request", "", nil},
		{"an unknown field", 1, svc, "", status(1, "ready", `,"owner":"x"`), "bad-request", "", nil},
		{"the spec", 1, ep.ServiceKey(name, s.instance, "spec"), "", status(1, "ready", ""), "permission-denied", "", nil},
		{"a longer key", 1, ep.ServiceKey(name, s.instance, "x.status"), "", status(1, "ready", ""), "permission-denied", "", nil},
		{"another epoch in the body", 1, svc, "", status(2, "ready", ""), "sender-mismatch", "", nil},
		{"a later epoch", 2, svc, "", status(2, "ready", ""), "expired", "", nil},
		{"escalated by the instance", 1, svc, "", status(1, "escalated", ""), "bad-request", "", nil},
		{"forged restarts", 1, svc, "", status(1, "ready", restarts+`,"retiredAt":1,"sourceSeq":999`), "ok", status(1, "ready", seq), nil},
		{"the manager's restarts", 1, svc, status(1, "ready", restarts), status(1, "stopped", ""), "ok", status(1, "stopped", seq+restarts), nil},
		{"forged restarts in an update", 1, svc, status(1, "ready", restarts), status(1, "stopped", `,"restarts":[{"epoch":9,"at":9}],"retiredAt":1`),
			"ok", status(1, "stopped", seq+restarts), nil},
		{"escalated in an update", 1, svc, status(1, "ready", ""), status(1, "escalated", ""), "bad-request", "", nil},
		{"a lower sequence", 1, svc, status(1, "ready", `,"sourceSeq":999`), status(1, "stopped", ""), "ok", "", nil},
		{"below the stored epoch", 1, svc, status(2, "ready", ""), status(1, "ready", ""), "conflict", "", nil},
		{"after an escalation", 1, svc, status(1, "escalated", ""), status(1, "ready", ""), "failed-precondition", "", nil},

		{"a goal's end", 1, goal, "", `{"state":"succeeded"}`, "bad-request", "", nil},
		{"waiting for nothing", 1, goal, "", `{"state":"waiting"}`, "bad-request", "", nil},
		{"running", 1, goal, "", `{"state":"running"}`, "ok", `{"state":"running"` + seq + `}`, nil},
		{"running after a cancel", 1, goal, `{"state":"cancelling"}`, `{"state":"running"}`, "failed-precondition", "", nil},
		{"after the end", 1, goal, `{"state":"failed"}`, `{"state":"cancelling"}`, "failed-precondition", "", nil},

		{"a new checkpoint", 1, cp, "", timer("waiting", 1, ""), "not-found", "", nil},
		{"a resume", 1, cp, timer("waiting", 1, ""), timer("resumed", 1, ""), "bad-request", "", nil},
		{"a skipped generation", 1, cp, "", timer("waiting", 3, ""), "conflict", "", nil},
		{"an extension", 1, cp, "", timer("waiting", 2, ""), "ok", timer("waiting", 2, seq), nil},
		{"after the expiry", 1, cp, timer("expired", 2, ""), timer("waiting", 3, ""), "expired", "", nil},

		{"retiring", 1, svc, status(1, "ready", ""), status(1, "stopped", ""), "expired", "", func() { s.moveHead("active", "retiring") }},
		{"active again", 1, svc, "", status(1, "ready", ""), "ok", status(1, "ready", seq), func() { s.moveHead("retiring", "active") }},
		{"superseded", 1, svc, status(1, "ready", ""), status(1, "stopped", ""), "expired", "", func() { s.TakeoverInstance(name, "first") }},
		{"the successor", 2, svc, "", status(2, "ready", ""), "ok", status(2, "ready", seq), nil},
		{"a later epoch after an escalation", 2, svc, status(1, "escalated", ""), status(2, "ready", ""), "failed-precondition", "", nil},
		{"retired", 2, svc, status(2, "ready", ""), status(2, "stopped", ""), "expired", "", func() { cotaltest.OK(t, s.RemoveInstance(name, "first")) }},
	} {
		kind, _, _ := strings.Cut(c.key, ".")
		if c.do != nil {
			c.do()
		}
		if c.before != "" {
			cotaltest.Must(buckets[kind].Append(t.Context(), c.key, []byte(c.before), nil))(t)
		}
		want := string(cotaltest.Must(buckets[kind].Get(t.Context(), c.key))(t).Data)
		if seq := ask[c.epoch](c.key, c.body); c.want != "" {
			want = strings.Replace(c.want, "SEQ", fmt.Sprint(seq), 1)
		}
		result := <-s.results
		if got := string(cotaltest.Must(buckets[kind].Get(t.Context(), c.key))(t).Data); result != c.result || got != want {
			t.Errorf("%s: got %s and %s, want %s and %s", c.what, result, got, c.result, want)
		}
	}
}

var tomorrow = time.Now().Add(24 * time.Hour).UnixMilli()

func TestRunRegistersFirst(t *testing.T) {
	s := newSpace(t)
	s.Services(reads.Start)
	c := s.Connect(s.creds)
	// run returns Run's error, and whether the instance has listened.
	run := func(wait time.Duration) (listened bool, err error) {
		service := cotaltest.Must(c.Serve(t.Context(), nil))(t)
		ctx, cancel := context.WithTimeout(t.Context(), wait)
		defer cancel()
		ended := make(chan error, 1)
		go func() { ended <- service.Run(ctx) }()
		select {
		case <-service.Ready():
			cancel()
			return true, <-ended
		case err := <-ended:
			return false, err
		}
	}
	if listened, err := run(200 * time.Millisecond); listened || err == nil {
		t.Errorf("without a record writer: listened %t, error %v", listened, err)
	}
	s.startWriters()
	if listened, err := run(time.Minute); !listened || err != nil {
		t.Errorf("with one: listened %t, error %v", listened, err)
	}
	for record, err := range c.WatchRecord(t.Context(), ep.Join("svc", token, s.instance)) {
		cotaltest.OK(t, err)
		if strings.Contains(string(record.Status), ep.Stopped) && record.Spec != nil {
			break
		}
	}
	cotaltest.Must(s.bucket("svc").Append(t.Context(), ep.ServiceKey(name, s.instance, "status"), []byte(`{"epoch":1,"state":"escalated"}`), nil))(t)
	if listened, err := run(time.Minute); listened || ep.CodeOf(err) != ep.FailedPrecondition {
		t.Errorf("escalated: listened %t, error %v", listened, err)
	}
}

// A watcher that has fallen behind gets the current spec and status, and never a status that is newer than its spec.
func TestWatchRecord(t *testing.T) {
	s := newSpace(t)
	s.Services(reads.Start)
	bucket, key := s.bucket("cp"), ep.Join("cp", token, "t")
	put := func(half, value string) {
		cotaltest.Must(bucket.Append(t.Context(), key+"."+half, []byte(value), nil))(t)
	}
	put("spec", "1")
	var got []string
	c := s.Connect(s.creds)
	ctx, cancel := context.WithTimeout(t.Context(), natstest.Patience)
	defer cancel()
	for record, err := range c.WatchRecord(ctx, key) {
		switch got = append(got, string(record.Spec)+string(record.Status)+string(ep.CodeOf(err))); len(got) {
		case 1:
			put("status", "2")
			put("spec", "3")
			put("status", "4")
		case 2:
			put("status", `{"observedSpecRevision":999999}`)
		}
	}
	if want := "1 34 conflict"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A reader that finds the status ahead of the spec reads again. A status that is behind is valid.
func TestRecordCatchesUp(t *testing.T) {
	s := newSpace(t)
	bucket, key, c := s.bucket("cp"), ep.Join("cp", token, "t"), s.Connect(s.creds)
	first := cotaltest.Must(bucket.Append(t.Context(), key+".spec", []byte("1"), nil))(t)
	status := fmt.Sprintf(`{"observedSpecRevision":%d}`, first+1)
	cotaltest.Must(bucket.Append(t.Context(), key+".status", []byte(status), nil))(t)
	var answers atomic.Int32
	env := s.Env()
	env.Count = func(service, _ string) { // runs before the answer is sent
		if service == ep.ReadCommand && answers.Add(1) == 2 {
			if _, err := bucket.Append(t.Context(), key+".spec", []byte("2"), nil); err != nil {
				t.Error(err)
			}
		}
	}
	s.ServicesIn(env, reads.Start)
	if r, err := c.Record(t.Context(), key); err != nil || string(r.Spec) != "2" || string(r.Status) != status {
		t.Errorf("got %s and %s, %v, want the second spec", r.Spec, r.Status, err)
	}
}
