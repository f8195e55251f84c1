//go:build integration

package plane_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	. "github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	roll = `"commands":[{"name":"roll"}]`
	job  = `"commands":[{"name":"job","pool":"p"},{"name":"build","action":true}]`
)

type site struct {
	*Space
	t       *testing.T
	records store.Store
}

func newSite(t *testing.T, servers int) site {
	t.Parallel()
	s := New(t, Options{Servers: servers})
	return site{s, t, store.Bucket(s.Dial("mapping-reader", "authority", nil), Name.Bucket("records"))}
}

func (s site) add(endpoint, members string, in api.Registration) (api.Registered, error) {
	OK(s.t, json.Unmarshal(fmt.Appendf(nil, `{"endpoint":%q,%s}`, endpoint, members), &in.Definition))
	return api.AddEndpoint.Call(s.t.Context(), s.Operator(), in)
}

func (s site) head(endpoint string) (head ep.Govern, revision uint64) {
	revision = Must(duty.Read(s.t.Context(), s.records, ep.GovernKey(endpoint), &head))(s.t)
	return head, revision
}

func codeOf(err error) string {
	if failure, ok := errors.AsType[*api.Error](err); ok {
		return failure.Code
	} else if err != nil {
		return err.Error()
	}
	return ""
}

// admitted reports for each user of a file whether the broker lets it in.
func (s site) admitted(file string) (in []bool) {
	for _, u := range Must(creds.Parse([]byte(file)))(s.t).Users {
		nc, err := nats.Connect(s.URL, nats.UserJWTAndSeed(u.JWT, u.Seed), nats.NoReconnect(), nats.Timeout(api.CallTime))
		if nc.Close(); !errors.Is(err, nats.ErrAuthorization) {
			OK(s.t, err)
		}
		in = append(in, err == nil)
	}
	return in
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestRegister(t *testing.T) {
	s := newSite(t, 1)
	first := Must(s.add("com.acme.ci", job, api.Registration{Owner: "ann", Creds: true}))(t)
	expect(t, "the agent and a serve user for each account", s.admitted(first.Creds), []bool{true, true, true})
	head, revision := s.head("com.acme.ci")
	policy := Must(s.records.Get(t.Context(), head.EnforcedPolicyKey))(t)
	expect(t, "policy", []any{string(policy.Data), policy.Seq, policy.Key},
		[]any{`{"capacity":1024}`, head.EnforcedPolicyRevision, fmt.Sprintf("policy.com_acme_ci.%x", sha256.Sum256(policy.Data))})

	again := Must(s.add("com.acme.ci", job, api.Registration{Creds: true}))(t)
	_, unchanged := s.head("com.acme.ci")
	expect(t, "the same again", []any{again.Changed, again.Principal.Principal, unchanged, s.admitted(first.Creds)},
		[]any{false, first.Principal.Principal, revision, []bool{true, true, true}})
	Must(s.add("com.acme.ci", `"commands":[]`, api.Registration{Instance: "second"}))(t)
	head, _ = s.head("com.acme.ci")
	expect(t, "the policy's revision", Must(s.records.Get(t.Context(), head.EnforcedPolicyKey))(t).Seq, policy.Seq)
	expect(t, "ids", len(slices.Compact(slices.Sorted(maps.Values(head.Instances)))), 2)

	for _, c := range []struct {
		endpoint, members string
		in                api.Registration
		want              string
	}{
		{"com.acme.dice", roll, api.Registration{Owner: "bob"}, api.PermissionDenied},
		{"com.acme.dice", roll, api.Registration{Owner: "ann"}, ""},
		{"dice", roll, api.Registration{}, api.PermissionDenied},
		{"com.acme.lazy", roll + `,"policy":{"mode":"on-demand"}`, api.Registration{}, "contract-invalid"},
		{"com.acme.lazy", job + `,"policy":{"mode":"on-demand"}`, api.Registration{}, ""},
		{"com.acme.ci", roll, api.Registration{}, "contract-mismatch"},
		{"com.acme.ci", job, api.Registration{Params: map[string]any{"role": "other"}}, api.Conflict},
		{"com.acme.ci", job, api.Registration{Instance: strings.Repeat("a", 26)}, api.BadRequest},
		{"com.acme.ci", job, api.Registration{Instance: "third", Params: map[string]any{"allowPublish": []any{"a b"}}}, api.BadRequest},
		{"com.acme.none", `"commands":[]`, api.Registration{}, api.NotFound},
	} {
		_, before := s.head(c.endpoint)
		_, err := s.add(c.endpoint, c.members, c.in)
		_, after := s.head(c.endpoint)
		expect(t, fmt.Sprint(c), []any{codeOf(err), after > before}, []any{c.want, c.want == ""})
	}

	// A registration refuses a policy whose bytes were changed, and does not take a deletion marker for an absent head.
	damage := store.Bucket(s.Dial("registration", "authority", map[string]any{"endpoint": "com.acme.ci", "instance": strings.Repeat("a", 26)}),
		Name.Bucket("records"))
	Must(damage.Append(t.Context(), policy.Key, []byte(`{"capacity":1}`), nil))(t)
	_, err := s.add("com.acme.ci", `"commands":[]`, api.Registration{Instance: "third"})
	expect(t, fmt.Sprint("a changed policy: ", err), strings.Contains(fmt.Sprint(err), policy.Key+" is missing or damaged"), true)
	marker := Must(damage.Append(t.Context(), ep.GovernKey("com.acme.ci"), nil, nats.Header{"KV-Operation": {"DEL"}}))(t)
	_, err = s.add("com.acme.ci", job, api.Registration{Owner: "ann"})
	last, _ := s.records.Get(t.Context(), ep.GovernKey("com.acme.ci")) // the error is the marker
	expect(t, fmt.Sprint("a deleted head: ", err), []any{strings.Contains(fmt.Sprint(err), "deletion marker"), last.Seq}, []any{true, marker})
}

func TestInstanceLife(t *testing.T) {
	s, ctx, name := newSite(t, 1), t.Context(), api.InstanceName{Endpoint: "com.acme.dice", Instance: "main"}
	one := Must(s.add(name.Endpoint, roll, api.Registration{Creds: true}))(t)
	two := Must(s.add(name.Endpoint, roll, api.Registration{Instance: "two", Creds: true}))(t)

	changed := Must(s.add(name.Endpoint, `"commands":[{"name":"roll"},{"name":"flip"}]`, api.Registration{Creds: true}))(t)
	expect(t, "after a changed contract", []any{changed.Others, s.admitted(one.Creds), s.admitted(two.Creds), s.admitted(changed.Creds)},
		[]any{[]string{"two"}, []bool{true, false}, []bool{true, false}, []bool{true, true}})

	epochs := func() []uint64 {
		shown := Must(api.ShowEndpoints.Call(ctx, s.Operator(), name))(t)[0].Instances[0]
		return []uint64{shown.Epoch, Must(duty.Mapping(ctx, s.records, shown.Principal))(t).Epoch}
	}
	taken := Must(api.Takeover.Call(ctx, s.Operator(), api.Operation{Who: api.Who{Name: one.Principal.Principal}, Creds: true}))(t)
	expect(t, "after the principal's takeover", []any{epochs(), s.admitted(changed.Creds), s.admitted(taken.Creds)},
		[]any{[]uint64{2, 2}, []bool{false, false}, []bool{true, true}})
	for range 2 {
		Must(api.TakeoverInstance.Call(ctx, s.Operator(), api.InstanceOperation{InstanceName: name, Epoch: 2}))(t)
	}
	expect(t, "after one takeover, asked for twice", epochs(), []uint64{3, 3})

	transfer := func() string {
		_, err := api.TransferDomain.Call(ctx, s.Operator(), api.Transfer{Domain: "com.acme", Owner: "bob"})
		return codeOf(err)
	}
	OK(t, s.Retire(one.Principal.Principal))
	expect(t, "transfer beside an instance", transfer(), api.FailedPrecondition)
	OK(t, s.RemoveInstance(name.Endpoint, ""))
	expect(t, "after the removal", []any{transfer(), s.admitted(two.Creds)}, []any{"", []bool{false, false}})
	next := Must(s.add(name.Endpoint, job, api.Registration{Owner: "bob"}))(t)
	if _, id, _ := strings.Cut(one.Principal.Principal, "."); strings.HasSuffix(next.Principal.Principal, id) {
		t.Errorf("the id %s is used again", id)
	}
}

// TestStaleRegistrationLoses delays the write that takes the slot until another registration has taken it.
func TestStaleRegistrationLoses(t *testing.T) {
	s, b := newSite(t, 1), NewBreaker()
	s.RestartPlane(b.Option())
	Must(s.add("com.acme.first", roll, api.Registration{}))(t)
	b.KillBefore(0) // resets the count of writes
	Must(s.add("com.acme.first", roll, api.Registration{Instance: "two"}))(t)
	b.FreezeBefore(1 + slices.IndexFunc(b.Writes(), func(subject string) bool { return strings.HasSuffix(subject, "govern.com_acme_first") }))
	answer := make(chan error, 1)
	go func() { _, err := s.add("com.acme.first", roll, api.Registration{Instance: "three"}); answer <- err }()
	<-b.Tripped()
	head, revision := s.head("com.acme.first")
	head.Slot = json.RawMessage(`{"opId":"other"}`)
	other := s.Dial("registration", "authority", map[string]any{"endpoint": head.Endpoint, "instance": strings.Repeat("a", 26)})
	won := Must(store.Bucket(other, Name.Bucket("records")).Update(t.Context(), ep.GovernKey(head.Endpoint), Must(ep.Marshal(head))(t), revision))(t)
	b.Thaw()
	code := codeOf(<-answer)
	_, revision = s.head(head.Endpoint)
	expect(t, "the answer and the head's revision", []any{code, revision}, []any{api.Conflict, won})
}

// state returns everything that a registration has stored, without the random values.
func (s site) state(endpoint string) string {
	head, _ := s.head(endpoint)
	policy := Must(s.records.Get(s.t.Context(), head.EnforcedPolicyKey))(s.t)
	text := fmt.Sprintln(string(head.Slot), head.PendingPolicyKey, string(policy.Data), policy.Seq == head.EnforcedPolicyRevision)
	for _, i := range Must(api.ShowEndpoints.Call(s.t.Context(), s.Operator(), api.InstanceName{Endpoint: endpoint}))(s.t)[0].Instances {
		spec, mapping, err := duty.Instance(s.t.Context(), s.records, endpoint, i.ID)
		OK(s.t, err)
		text += fmt.Sprintln(i.Name, i.Epoch, i.Pending, mapping.Epoch, slices.Equal(spec.ClusterDigests, head.ClusterDigests), spec.Activation)
	}
	for _, err := range s.records.List(s.t.Context(), ep.ServiceKey(endpoint, "*", "spec"), 0) {
		text += fmt.Sprintln("a spec", err)
	}
	return text
}

// killRegistration kills the plane before each write that choose selects, during a first registration or a policy change.
func killRegistration(t *testing.T, servers int, change bool, choose func(writes []string) []int) {
	s, members := newSite(t, servers), job+`,"policy":{"mode":"on-demand","capacity":7}`
	run := func(n int) (endpoint string, b *Breaker) {
		endpoint, b = fmt.Sprintf("com.n%d.ci", n), NewBreaker()
		s.RestartPlane(b.Option())
		if change {
			Must(s.add(endpoint, job, api.Registration{}))(t)
		}
		b.KillBefore(n)
		if _, err := s.add(endpoint, members, api.Registration{Creds: true}); n == 0 {
			OK(t, err)
		}
		return endpoint, b
	}
	endpoint, whole := run(0)
	want, writes, pending := s.state(endpoint), whole.Writes(), 0
	for _, n := range choose(writes) {
		endpoint, _ := run(n)
		head, _ := s.head(endpoint)
		if head.PendingPolicyKey != "" {
			pending++
		}
		if s.RestartPlane(); head.Slot != nil { // the plane resumes the registration by itself
			Await(t, "the next plane to finish", func() bool { head, _ := s.head(endpoint); return head.Slot == nil })
			expect(t, fmt.Sprint("resumed before write ", n), s.state(endpoint), want)
		}
		file := Must(s.add(endpoint, members, api.Registration{Creds: true}))(t).Creds
		expect(t, fmt.Sprint("killed before write ", n), []any{s.state(endpoint), s.admitted(file)}, []any{want, []bool{true, true, true}})
	}
	if pending == 0 {
		t.Errorf("no kill has left a policy staged; the writes are %q", writes)
	}
}

func TestRegistrationKilledWithAStagedPolicy(t *testing.T) {
	killRegistration(t, 1, true, func(writes []string) []int {
		return []int{1 + slices.IndexFunc(writes, func(subject string) bool { return strings.HasSuffix(subject, ".spec") })}
	})
}
