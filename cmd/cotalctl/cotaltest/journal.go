package cotaltest

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Journal is a test endpoint with one command for each route that a submission can take. It exposes the stored data; no instance runs.
// The commands effect, action and job (in the pool "main") have no target; with the prefix "on-" they have one.
type Journal struct {
	Definition ep.Definition
	Contract   *ep.Contract
	Mediator   *admission.Mediator

	Facts, Records store.Store // opened with the profile admission-mediator
	Items          store.Store // opened with the profile canonicalizer
	Commit         *nats.Conn
	Submissions    *store.Durable

	s *Space
}

// JournalInstance is the name of the one instance that a [Journal] registers.
const JournalInstance = "first"

// Journal registers a [Journal] endpoint. more are commands in addition to its usual ones.
func (s *Space) Journal(endpoint string, policy ep.Policy, more ...ep.CommandDefinition) *Journal {
	s.t.Helper()
	j := &Journal{s: s, Definition: ep.Definition{Endpoint: endpoint, Policy: policy, Commands: more}}
	for _, d := range []ep.Declaration{{Name: "effect", Class: wire.ClassJournal}, {Name: "action", Action: true}, {Name: "job", Pool: "main"}} {
		targeted := d
		targeted.Name, targeted.Modes = "on-"+d.Name, []ep.Mode{ep.Self, ep.Any, ep.Child}
		j.Definition.Commands = append(j.Definition.Commands, ep.CommandDefinition{Declaration: d}, ep.CommandDefinition{Declaration: targeted})
	}
	Must(s.Register(j.Definition, JournalInstance, nil))(s.t)
	contract, _, err := j.Definition.Build()
	OK(s.t, err)
	params := map[string]any{"endpoint": endpoint}
	mediator := s.Dial(admission.Profile, "authority", params)
	j.Contract, j.Mediator = contract, admission.New(mediator, Name, endpoint, time.Now)
	j.Facts, j.Records = store.Stream(mediator, Name.Stream("EPF")), store.Bucket(mediator, Name.Bucket("records"))
	j.Items = store.Stream(s.Dial("canonicalizer", "authority", map[string]any{"endpoint": endpoint, "pools": []any{"main"}}), Name.Stream("EPW"))
	j.Commit = s.Dial("commit", "authority", params)
	j.Submissions = &store.Durable{Conn: s.Dial("canonicalizer", "space", params), Stream: Name.Stream("EPJ"), Name: "canon_" + ep.Token(endpoint)}
	return j
}

// Owner returns the durable of the pool "main", on a connection with the permissions of an endpoint instance.
func (j *Journal) Owner() *store.Durable {
	nc := j.s.Dial("endpoint-serve", "authority", map[string]any{"endpoint": j.Definition.Endpoint, "instance": strings.Repeat("o", 26),
		"epoch": "1", "commands": []any{map[string]any{"name": "job", "class": wire.ClassJournal}}, "pools": []any{"main"}})
	return admission.PoolDurable(nc, Name, j.Definition.Endpoint, "main")
}

// Submitter is an agent that publishes submissions as bytes.
type Submitter struct {
	ep.Caller
	Conn *nats.Conn
}

// Submitter activates an agent that may submit all commands of the definitions.
func (s *Space) Submitter(name string, defs ...ep.Definition) Submitter {
	s.t.Helper()
	capabilities := []any{}
	for _, def := range defs {
		capabilities = append(capabilities, Grant(def))
	}
	connected := make(chan *nats.Conn, 1)
	c := s.Connect(s.Activate(name, map[string]any{"capabilities": capabilities}),
		cotal.NATS(nats.ConnectHandler(func(nc *nats.Conn) { connected <- nc })))
	return Submitter{c.Self(), <-connected}
}

// Submission is a valid submission that a test may corrupt before sending it.
type Submission struct {
	ep.Request
	Address ep.Address
	Header  nats.Header
	Body    []byte // if set, it is sent instead of the request

	by Submitter
}

// Submission builds a submission. An action uses id as its goalId. A targeted command gets the mode any, or self if no target is given.
func (j *Journal) Submission(by Submitter, command, id string, target ...ep.Caller) *Submission {
	c, endpoint := j.Contract.Commands[command], j.Definition.Endpoint
	s := &Submission{by: by, Address: ep.Address{Space: Name, Rail: ep.Journal, Endpoint: endpoint, Command: command, Caller: by.Caller},
		Request: ep.Request{V: 1, ID: id, Op: c.Op(endpoint), Class: wire.ClassJournal, ReplyExpected: new(false), DeadlineMs: 15_000,
			From: ep.Sender{ID: by.ID, Name: "test"}, Args: json.RawMessage(`{"n":1}`)}}
	if c.Action {
		s.GoalID = id
	}
	if len(target) > 0 {
		s.Address.Mode, s.Target = ep.Any, new(target[0].Target())
		s.Address.Target.Owner = s.Target.Owner
	} else if c.Targeted {
		s.Address.Mode = ep.Self
	}
	return s
}

// Bytes returns the payload to send.
func (s *Submission) Bytes() []byte {
	if s.Body != nil {
		return s.Body
	}
	data, _ := ep.Marshal(s.Request) // a test that needs invalid JSON sets Body
	return data
}

// Work identifies the submission's work.
func (s *Submission) Work() ep.Work {
	return ep.Work{Space: Name, Endpoint: s.Address.Endpoint, Caller: s.Address.Caller, ID: s.ID}
}

// Send publishes the submission and returns its sequence.
func (s *Submission) Send(t testing.TB) uint64 {
	t.Helper()
	return Must(store.Stream(s.by.Conn, Name.Stream("EPJ")).Append(t.Context(), s.Address.Subject(), s.Bytes(), s.Header))(t)
}

// AwaitAnswer waits until the canonicalizer has acknowledged the submission with that sequence.
func (j *Journal) AwaitAnswer(t testing.TB, seq uint64) {
	t.Helper()
	Await(t, "the acknowledgement of a submission", func() bool {
		info, err := j.Submissions.Info(t.Context())
		return err == nil && (info.Delivered.Stream > seq || info.Delivered.Stream == seq && info.NumAckPending == 0)
	})
}

// Decide sends a submission, and returns the decision for its id once it is acknowledged.
func (j *Journal) Decide(t testing.TB, s *Submission) *ep.Decision {
	t.Helper()
	j.AwaitAnswer(t, s.Send(t))
	return j.Decision(t, s.Work())
}

// Decision reads a decision that must exist.
func (j *Journal) Decision(t testing.TB, w ep.Work) *ep.Decision {
	t.Helper()
	e := Must(j.Facts.Get(t.Context(), w.Fact("dec")))(t)
	d := Must(ep.ParseDecision(Name, w.Endpoint, e.Key, e.Data))(t)
	if d.Decision == ep.Rejected {
		OK(t, wire.CheckRejectionFact(e.Data))
	}
	return d
}

// Rows returns the obligations whose keys match.
func (j *Journal) Rows(t testing.TB, pattern string) (rows []admission.Row) {
	t.Helper()
	for e, err := range j.Records.List(t.Context(), pattern, 0) {
		OK(t, err)
		rows = slices.DeleteFunc(rows, func(r admission.Row) bool { return r.Key() == e.Key })
		rows = append(rows, Must(admission.Parse(Name, e))(t))
	}
	return rows
}

var varying = lazy.Regexp(`"(ts|workExpiry|opId|fingerprint|outcomeDigest|sourceSeq|mappingRevision)":("[^"]*"|\d+)`)

// Stored returns everything that is stored about the submission w, by kind. Values that differ between runs are masked.
func (j *Journal) Stored(t testing.TB, w ep.Work) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, place := range []struct {
		kind string
		in   store.Store
		key  string
	}{
		{"dec", j.Facts, w.Fact("dec")}, {"bind", j.Facts, w.Fact("goal", "bind")}, {"result", j.Facts, w.Fact("goal", "result")},
		{"eff", j.Facts, w.Fact("eff")}, {"wrk", j.Facts, w.Fact("wrk.main")}, {"item", j.Items, w.Item("main")},
		{"oblig", j.Records, w.ObligationKey("*")}, {"lease", j.Records, w.LeaseKey("main")},
	} {
		if e, err := place.in.Get(t.Context(), place.key); errors.Is(err, store.ErrMarker) {
			found[place.kind] = "marker"
		} else if OK(t, err); e.Seq != 0 {
			found[place.kind] = varying().ReplaceAllString(strings.ReplaceAll(string(e.Data), `"`+w.ID+`"`, `"ID"`), `"$1":_`)
		}
	}
	return found
}
