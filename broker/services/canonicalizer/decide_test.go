//go:build integration

package canonicalizer_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var ok = cotaltest.OK

type (
	submission  = cotaltest.Submission
	declaration = ep.Declaration
)

// world is a space with one journal, a caller and a target.
type world struct {
	*cotaltest.Journal
	space      *cotaltest.Space
	alice, bob cotaltest.Submitter
}

func newWorld(t *testing.T, servers int, capacity uint64) world {
	s := cotaltest.New(t, cotaltest.Options{Servers: servers})
	j := s.Journal("com.acme.jobs", ep.Policy{Capacity: capacity, WorkExpiryMs: 3_600_000},
		ep.CommandDefinition{Declaration: declaration{Name: "small", Class: "journal", Ceiling: ep.Size{Bytes: 2000, Depth: 4, Items: 30}},
			Input: json.RawMessage(`{"type":"object"}`)},
		ep.CommandDefinition{Declaration: declaration{Name: "large", Class: "journal", Ceiling: ep.Size{Bytes: 8 << 20}}},
		ep.CommandDefinition{Declaration: declaration{Name: "spawn", Action: true, ReadinessDeadlineMs: 30_000}},
		ep.CommandDefinition{Declaration: declaration{Name: "status"}})
	granted := j.Definition // alice may also submit commands that the endpoint does not accept
	granted.Commands = append(slices.Clone(granted.Commands), ep.CommandDefinition{Declaration: declaration{Name: "gone", Class: "journal"}})
	granted.Commands[3].Class = "journal"
	return world{j, s, s.Submitter("alice", granted), s.Submitter("bob", j.Definition)}
}

func (w world) kinds(t *testing.T, s *submission) string {
	return strings.Join(slices.Sorted(maps.Keys(w.Stored(t, s.Work()))), " ")
}

func outcome(d *ep.Decision) string {
	if d.Error != nil {
		return string(d.Error.Code)
	}
	return d.Decision
}

func (w world) want(t *testing.T, s *submission, want string) *ep.Decision {
	t.Helper()
	d := w.Decide(t, s)
	if outcome(d) != want {
		t.Fatalf("%s: got %s (%v), want %s", s.ID, outcome(d), d.Error, want)
	}
	return d
}

func TestDecisions(t *testing.T) {
	w := newWorld(t, 1, 4)
	stop := w.space.Services(canonicalizer.Start)
	t.Run("accepted", w.testAccepted)
	t.Run("rejected", w.testRejected)
	t.Run("quarantined", w.testQuarantined)
	t.Run("redirected", w.testRedirected)
	t.Run("same id", w.testSameID)
	t.Run("same goal", w.testSameGoal)
	t.Run("damaged", w.testDamaged)
	t.Run("full pool", w.testFullPool)
	t.Run("new contract", w.testNewContract)
	t.Run("retired caller", func(t *testing.T) { stop(); w.testRetiredCaller(t) })
	t.Run("edited durable", w.testEditedDurable)
}

func (w world) testAccepted(t *testing.T) {
	for command, kinds := range map[string]string{"effect": "dec", "spawn": "bind dec", "on-effect": "dec oblig", "on-job": "dec item oblig"} {
		s := w.Submission(w.alice, command, "a-"+command)
		s.Correlation = ep.Correlation{Traceparent: "00-1", Tracestate: "s=t", Baggage: "k=v"}
		seq := s.Send(t)
		w.AwaitAnswer(t, seq)
		got, head := w.Decision(t, s.Work()), cotaltest.Must(w.Mediator.Current(t.Context(), w.alice.Target()))(t)
		want := &ep.Decision{V: 1, ID: s.ID, Decision: ep.Accepted, Caller: w.alice.Caller, SourceSeq: seq, TS: got.TS, Request: &s.Request,
			Fingerprint:     cotaltest.Must(ep.Fingerprint(s.Address, s.Bytes()))(t),
			ContractDigests: ep.Digests{Input: s.Op.InputDigest, Output: s.Op.OutputDigest}, Route: ep.Effects,
			Authz: &ep.Authz{Revision: head.Revision, Epoch: head.Epoch}}
		if s.Address.Mode == ep.Self {
			want.Target = new(w.alice.Target())
			want.Target.MappingRevision = head.Revision
		}
		stored := func(family, tail string) string {
			subject := "cotal.main.epf.com_acme_jobs." + family + "." + w.alice.ID + "." + w.alice.UID + "." + tail
			return string(cotaltest.Must(w.Facts.Get(t.Context(), subject))(t).Data)
		}
		if fingerprint := `"fingerprint":"` + want.Fingerprint; !strings.Contains(stored("dec", s.ID), fingerprint) ||
			command == "spawn" && !strings.Contains(stored("goal", s.GoalID+".bind"), fingerprint) {
			t.Errorf("%s: the decision or the goal's binding is not on its subject with the fingerprint", command)
		}
		switch command {
		case "spawn":
			want.ReadinessDeadlineMs = 30_000
		case "on-job":
			want.Route, want.WorkExpiry = "pool.main", got.TS+3_600_000
			item := cotaltest.Must(w.Items.Get(t.Context(), s.Work().Item("main")))(t)
			wantItem := fmt.Sprintf(`{"caller":{"id":%q,"lifecycleUid":%q},"fingerprint":%q,"id":"a-on-job","request":%s,`+
				`"sourceSeq":%d,"v":1,"workExpiry":%d}`,
				w.alice.ID, w.alice.UID, want.Fingerprint, cotaltest.Must(ep.Canonical(s.Bytes()))(t), seq, want.WorkExpiry)
			if diff := cmp.Diff(wantItem, string(item.Data)); diff != "" {
				t.Error(diff)
			}
		}
		if diff := cmp.Diff(want, got) + cmp.Diff(kinds, w.kinds(t, s)); diff != "" {
			t.Errorf("%s: %s", command, diff)
		}
	}
}

func (w world) testRejected(t *testing.T) {
	edit := func(old, new string) func(*submission) {
		return func(s *submission) { s.Body = []byte(strings.Replace(string(s.Bytes()), old, new, 1)) }
	}
	rename := func(command string) func(*submission) {
		return func(s *submission) { s.Address.Command, s.Op.Command = command, command }
	}
	for i, c := range []struct {
		name, command string
		spoil         func(*submission)
		want          ep.Code
	}{
		{"another version", "effect", func(s *submission) { s.V = 2 }, ep.UnsupportedVersion},
		{"a version that is text", "effect", edit(`"v":1`, `"v":"1"`), ep.UnsupportedVersion},
		{"only an id", "effect", func(s *submission) { s.Body = []byte(`{"v":1,"id":"` + s.ID + `"}`) }, ep.BadRequest},
		{"a field of another type", "effect", edit(`"deadlineMs":15000`, `"deadlineMs":"soon"`), ep.BadRequest},
		{"no deadline", "effect", func(s *submission) { s.DeadlineMs = 0 }, ep.BadRequest},
		{"a reply is expected", "effect", func(s *submission) { s.ReplyExpected = new(true) }, ep.BadRequest},
		{"a message id", "effect", func(s *submission) { s.Header = nats.Header{nats.MsgIdHdr: {"1"}} }, ep.BadRequest},
		{"an action without a goal", "action", func(s *submission) { s.GoalID = "" }, ep.BadRequest},
		{"a malformed goal", "action", func(s *submission) { s.GoalID = "a.b" }, ep.BadRequest},
		{"args outside the schema", "small", func(s *submission) { s.Args = []byte(`"` + strings.Repeat("é", 600) + `"`) }, ep.BadRequest},
		{"another caller", "effect", func(s *submission) { s.From.ID = w.bob.ID }, ep.SenderMismatch},
		{"another command", "effect", func(s *submission) { s.Op.Command = "job" }, ep.OpMismatch},
		{"another class", "effect", func(s *submission) { s.Class = "ephemeral" }, ep.ClassMismatch},
		{"an ephemeral command", "effect", rename("status"), ep.ClassMismatch},
		{"an unknown command", "effect", rename("gone"), ep.NotFound},
		{"no digest", "job", func(s *submission) { s.Op.InputDigest = "" }, ep.ContractMismatch},
		{"a target without a mode", "effect", func(s *submission) { s.Target = new(w.bob.Target()) }, ep.TargetMismatch},
		{"a target beside self", "on-job", func(s *submission) { s.Address.Mode = ep.Self }, ep.TargetMismatch},
		{"a target of another owner", "on-job", func(s *submission) { s.Target = new(w.alice.Target()) }, ep.TargetMismatch},
		{"an old lifecycle", "on-action", func(s *submission) { s.Target.UID = strings.Repeat("a", 26) }, ep.Expired},
		{"an old mapping", "on-effect", func(s *submission) { s.Target.MappingRevision = 1 << 40 }, ep.Expired},
		{"nobody", "on-job", func(s *submission) { s.Target.Actor = "nobody" }, ep.Expired},
		{"a child, without a plane", "on-effect", func(s *submission) {
			s.Address.Mode, s.Target, s.Address.Target = ep.Child, new(w.alice.Target()), w.alice.Target()
		}, ep.PermissionDenied},
		{"a fact beyond max_payload", "large", func(s *submission) {
			s.Args = []byte(`"` + strings.Repeat("x", int(w.alice.Conn.MaxPayload())-600) + `"`)
		}, ep.ResourceExhausted},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := w.Submission(w.alice, c.command, fmt.Sprint("r", i))
			if strings.HasPrefix(c.command, "on-") {
				s = w.Submission(w.alice, c.command, s.ID, w.bob.Caller)
			}
			c.spoil(s)
			if d := w.want(t, s, string(c.want)); d.Fingerprint != cotaltest.Must(ep.Fingerprint(s.Address, s.Bytes()))(t) || w.kinds(t, s) != "dec" {
				t.Errorf("got the fingerprint %s, and stored: %s", d.Fingerprint, w.kinds(t, s))
			}
			ok(t, wire.CheckRejectionFact(cotaltest.Must(w.Facts.Get(t.Context(), s.Work().Fact("dec")))(t).Data)) // it has no field for the args
		})
	}
	w.want(t, w.Submission(w.alice, "on-action", "r-control", w.bob.Caller), ep.Accepted)
}

func (w world) quarantined(t *testing.T, seq uint64) (d ep.Decision) {
	t.Helper()
	w.AwaitAnswer(t, seq)
	e := cotaltest.Must(w.Facts.Get(t.Context(), fmt.Sprint("cotal.main.epf.com_acme_jobs.quar.", seq)))(t)
	ok(t, wire.CheckQuarantineFact(e.Data))
	ok(t, ep.UnmarshalClosed(e.Data, &d))
	return d
}

func (w world) testQuarantined(t *testing.T) {
	valid := string(w.Submission(w.alice, "small", "q").Bytes())
	with := func(n string) string { return strings.Replace(valid, `{"n":1}`, `{"n":`+n+`}`, 1) }
	for name, c := range map[string]struct {
		body string
		want ep.Code
	}{
		"empty":            {"", ep.BadRequest},
		"no JSON":          {"poison", ep.BadRequest},
		"no object":        {`["q"]`, ep.BadRequest},
		"two documents":    {valid + valid, ep.BadRequest},
		"repeated name":    {with(`1,"n":2`), ep.BadRequest},
		"lone surrogate":   {with(`"\ud800"`), ep.BadRequest},
		"no UTF-8":         {with("\"\xff\""), ep.BadRequest},
		"infinite number":  {with("1e400"), ep.BadRequest},
		"rounded integer":  {with("-9007199254740993"), ep.BadRequest},
		"no id":            {`{"v":1}`, ep.BadRequest},
		"id with a dot":    {strings.Replace(valid, `"q"`, `"q.q"`, 1), ep.BadRequest},
		"id that is large": {strings.Replace(valid, `"q"`, `"`+strings.Repeat("q", 65)+`"`, 1), ep.BadRequest},
		"too large":        {with(`"` + strings.Repeat("x", 2000) + `"`), ep.ResourceExhausted},
		"too deep":         {with("[[[1]]]"), ep.ResourceExhausted},
		"too many":         {with("[" + strings.Repeat("1,", 30) + "1]"), ep.ResourceExhausted},
	} {
		s := w.Submission(w.alice, "small", "q")
		s.Body = []byte(c.body)
		seq := s.Send(t)
		got := w.quarantined(t, seq)
		if c.body != "" && strings.Contains(got.Error.Detail, c.body[:min(len(c.body), 6)]) {
			t.Errorf("%s: the fact quotes the submission: %s", name, got.Error.Detail)
		}
		want := ep.Decision{V: 1, Decision: ep.Quarantined, SourceSeq: seq, SubmissionDigest: ep.Digest(s.Body), Caller: w.alice.Caller, TS: got.TS,
			Error: &ep.Reason{Code: c.want, Detail: got.Error.Detail}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	s := w.Submission(w.alice, "small", "q") // none of the submissions above has used up the id
	s.Body = []byte(with(`[["9007199254740993",9007199254740991,0.12345678901234567890,100000000000000000000]]`))
	w.want(t, s, ep.Accepted)
}

// testRedirected makes the broker store its own replies among the submissions, as any publisher can.
func (w world) testRedirected(t *testing.T) {
	victim := w.Submission(w.bob, "effect", "redirected")
	for i, subject := range []string{cotaltest.Name.Subject("epj", "com_acme_jobs", "nobody"), victim.Address.Subject()} {
		s := w.Submission(w.alice, "effect", fmt.Sprint("redirect", i))
		before := w.want(t, w.Submission(w.alice, "effect", s.ID+"-before"), ep.Accepted).SourceSeq
		ok(t, w.alice.Conn.PublishRequest(s.Address.Subject(), subject, s.Bytes()))
		if d := w.quarantined(t, before+2); (d.Caller == ep.Caller{}) != (i == 0) {
			t.Errorf("%s: got the caller %v", subject, d.Caller)
		}
	}
	victim.Header = nats.Header{nats.JSStream: {"CHAT_main"}} // the header of a Direct Get reply
	if d := w.quarantined(t, victim.Send(t)); d.Error.Code != ep.Unauthenticated || d.Caller != (ep.Caller{}) {
		t.Errorf("got %v by %v", d.Error, d.Caller)
	}
	victim.Header = nil
	w.want(t, victim, ep.Accepted)
}

func (w world) testSameID(t *testing.T) {
	for _, command := range []string{"effect", "on-action"} {
		s := w.Submission(w.alice, command, "same-"+command)
		first := w.want(t, s, ep.Accepted)
		before := w.Stored(t, s.Work())
		other := w.Submission(w.alice, "on-job", s.ID, w.bob.Caller)
		again := w.Decide(t, s)
		s.Args = []byte(`{"n":2}`)
		if diff := cmp.Diff(first, again) + cmp.Diff(first, w.Decide(t, s)) + cmp.Diff(first, w.Decide(t, other)) +
			cmp.Diff(before, w.Stored(t, s.Work())); diff != "" {
			t.Errorf("%s: %s", command, diff)
		}
		if first.Fingerprint == cotaltest.Must(ep.Fingerprint(s.Address, s.Bytes()))(t) {
			t.Errorf("%s: the caller cannot see the conflict", command)
		}
		w.want(t, w.Submission(w.bob, command, s.ID), ep.Accepted) // ids are scoped to the caller
	}
	s := w.Submission(w.alice, "effect", "same-rejected")
	s.From.ID = w.bob.ID
	w.want(t, s, string(ep.SenderMismatch))
	w.want(t, w.Submission(w.alice, "effect", s.ID), string(ep.SenderMismatch))
}

func (w world) testSameGoal(t *testing.T) {
	w.want(t, w.Submission(w.alice, "on-action", "goal"), ep.Accepted)
	second := w.Submission(w.alice, "on-action", "goal-again")
	second.GoalID = "goal"
	w.want(t, second, string(ep.Conflict))
	if rows := w.Rows(t, second.Work().ObligationKey("*")); len(rows) != 1 || rows[0].State != ep.Rejected {
		t.Errorf("got the obligations %v, want one that is rejected", rows)
	}
}

func (w world) testDamaged(t *testing.T) {
	marked := w.Submission(w.alice, "on-effect", "marked")
	cotaltest.Must(w.Records.Append(t.Context(), marked.Work().ObligationKey(w.alice.UID), nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	if d := w.want(t, marked, string(ep.Internal)); !strings.Contains(d.Error.Detail, "deletion marker") {
		t.Errorf("got %q", d.Error.Detail)
	}
	squatted := w.Submission(w.alice, "effect", "squatted")
	cotaltest.Must(w.Facts.Create(t.Context(), squatted.Work().Fact("dec"), []byte(`{"stream":"DM","seq":1}`)))(t)
	if d := w.quarantined(t, squatted.Send(t)); d.Error.Code != ep.Internal {
		t.Errorf("got %v", d.Error)
	}
	w.want(t, w.Submission(w.alice, "on-effect", "unmarked"), ep.Accepted)
}

// testFullPool expects the pool to hold one item, with a capacity of four.
func (w world) testFullPool(t *testing.T) {
	var last uint64
	var got []string
	for i := range 6 {
		last = w.Submission(w.alice, "job", fmt.Sprint("full", i)).Send(t)
	}
	w.AwaitAnswer(t, last)
	for i := range 6 {
		s := w.Submission(w.alice, "job", fmt.Sprint("full", i))
		got = append(got, outcome(w.Decision(t, s.Work()))+": "+w.kinds(t, s))
	}
	want := slices.Concat(slices.Repeat([]string{"accepted: dec item oblig"}, 3), slices.Repeat([]string{"resource-exhausted: dec"}, 3))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
	w.want(t, w.Submission(w.alice, "job", "full0"), ep.Accepted) // a repeat needs no new place in the pool
	owner := w.Owner()
	defer owner.Close()
	held := cotaltest.Must(owner.Fetch(t.Context(), 1, time.Minute))(t)
	w.want(t, w.Submission(w.alice, "job", "full-held"), string(ep.ResourceExhausted))
	ok(t, held[0].Answer(t.Context(), store.Ack))
	w.want(t, w.Submission(w.alice, "job", "full-freed"), ep.Accepted)
}

// testNewContract submits a new command before the canonicalizer can have noticed it.
func (w world) testNewContract(t *testing.T) {
	next := *w.Journal
	next.Definition.Commands = append(slices.Clone(w.Definition.Commands),
		ep.CommandDefinition{Declaration: declaration{Name: "gone", Class: "journal"}})
	next.Definition.Revision = 2
	cotaltest.Must(w.space.Register(next.Definition, cotaltest.JournalInstance, nil))(t)
	next.Contract, _, _ = next.Definition.Build()
	w.want(t, next.Submission(w.alice, "gone", "back"), ep.Accepted)
}

func (w world) testRetiredCaller(t *testing.T) {
	carol := w.space.Submitter("carol", w.Definition)
	s := w.Submission(carol, "effect", "late")
	seq := s.Send(t)
	ok(t, w.space.Retire("carol"))
	defer w.space.Services(canonicalizer.Start)()
	w.AwaitAnswer(t, seq)
	if got := outcome(w.Decision(t, s.Work())); got != string(ep.Expired) {
		t.Errorf("got %s, want expired", got)
	}
}

// editDurable changes a consumer with a login that may create it.
func editDurable(t *testing.T, nc *nats.Conn, d *store.Durable, change func(*nats.ConsumerConfig)) (restore func()) {
	config := cotaltest.Must(d.Info(t.Context()))(t).Config
	put := func(c nats.ConsumerConfig) {
		body := cotaltest.Must(json.Marshal(map[string]any{"stream_name": d.Stream, "config": c}))(t)
		ok(t, store.Request(t.Context(), nc, &nats.Msg{Subject: ep.Join("$JS.API.CONSUMER.CREATE", d.Stream, d.Name, c.FilterSubject), Data: body}, nil))
	}
	edited := config
	change(&edited)
	put(edited)
	return func() { put(config) }
}

func (w world) testEditedDurable(t *testing.T) {
	env, failed := w.space.Env(), make(chan struct{}, 1)
	env.Count = func(service, result string) {
		if service == "canonicalizer" && result == "failed" && len(failed) == 0 {
			failed <- struct{}{}
		}
	}
	refusesToStart := func(name string) {
		t.Helper()
		_, err := services.Start(context.Background(), env, canonicalizer.Start)
		if !errors.Is(err, store.ErrEdited) || !strings.Contains(err.Error(), name) {
			t.Fatalf("got %v, want the name %s", err, name)
		}
	}
	defer w.space.ServicesIn(env, canonicalizer.Start)()
	w.want(t, w.Submission(w.alice, "effect", "edited-before"), ep.Accepted)

	pool := w.Owner()
	restore := editDurable(t, w.space.Dial("provisioner", "authority",
		map[string]any{"endpoint": w.Definition.Endpoint, "pools": []any{"main"}}), pool, func(c *nats.ConsumerConfig) { c.MaxDeliver = 3 })
	refusesToStart(pool.Name)
	w.want(t, w.Submission(w.alice, "job", "edited-pool"), string(ep.Unavailable))
	restore()

	restore = editDurable(t, w.Submissions.Conn, w.Submissions, func(c *nats.ConsumerConfig) { c.MaxAckPending = 2 })
	refusesToStart(w.Submissions.Name)
	s := w.Submission(w.alice, "job", "edited-canon")
	seq := s.Send(t)
	if <-failed; w.kinds(t, s) != "" {
		t.Errorf("without its serialization it has stored: %s", w.kinds(t, s))
	}
	restore()
	w.AwaitAnswer(t, seq)
	w.Decision(t, s.Work())

	provisioner := w.space.Dial("provisioner", "authority", map[string]any{"endpoint": w.Definition.Endpoint, "pools": []any{"main"}})
	ok(t, store.Request(t.Context(), provisioner, &nats.Msg{Subject: ep.Join("$JS.API.CONSUMER.DELETE", pool.Stream, pool.Name)}, nil))
	w.want(t, w.Submission(w.alice, "job", "deleted-pool"), string(ep.Unavailable))
}
