package cotal

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// TestScatterClasses covers orders of events that a real broker cannot be forced to produce.
func TestScatterClasses(t *testing.T) {
	at := func(id string, epoch uint64) ep.Incarnation { return ep.Incarnation{Instance: id, Epoch: epoch} }
	says := func(id string, epoch uint64, n int) Answer {
		return Answer{By: at(id, epoch), Data: json.RawMessage(fmt.Sprintf(`{"n":%d}`, n))}
	}
	s := &scatter{command: ep.Reserved(ep.Describe), frozen: map[string]instance{}, answers: map[string]Answer{}, churned: map[string]bool{},
		heard: map[ep.Incarnation]bool{}}
	now := map[string]instance{"registered": {8, 2, true}, "restarted": {7, 3, true}}
	for _, id := range []string{"twice", "epoch", "stale", "registered", "restarted", "late", "silent"} {
		s.frozen[id] = instance{7, 2, true}
	}
	for _, a := range []Answer{says("twice", 2, 1), says("twice", 2, 2), says("epoch", 3, 1), says("stale", 1, 1), says("registered", 2, 1),
		says("stranger", 2, 1)} {
		s.add(a)
	}
	s.closed = true
	s.add(says("late", 2, 1))
	got, err := s.result(now, nil)
	want := &Gathered{Answers: []Answer{says("twice", 2, 1)}, Missing: []ep.Incarnation{at("late", 2), at("silent", 2)},
		Churned:    []ep.Incarnation{at("epoch", 2), at("registered", 2), at("restarted", 2), at("stale", 2)},
		Unexpected: []Answer{says("stranger", 2, 1)}, Duplicate: []Answer{says("twice", 2, 2)}, Late: []Answer{says("late", 2, 1)}}
	if diff := cmp.Diff(want, got); diff != "" || err != nil || got.Complete() {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	if _, err := s.result(nil, errors.New("away")); ep.CodeOf(err) != ep.FailedPrecondition {
		t.Errorf("without the second read: got %v", err)
	}
}

// The contract is put in the cache, because a definition always declares an effect.
func TestEffectUnderEachProtocol(t *testing.T) {
	for _, tt := range []struct {
		v              int
		declared, want string
	}{
		{2, ep.Read, ep.Read}, {2, ep.Write, ep.Write}, {2, "", string(ep.ContractInvalid)},
		{1, ep.Read, ep.Write}, {1, "", ep.Write},
	} {
		contract, _, err := ep.Definition{Endpoint: "com.acme.dice", Commands: []ep.CommandDefinition{{Declaration: ep.Declaration{Name: "roll"}}}}.Build()
		if err != nil {
			t.Fatal(err)
		}
		contract.Commands["roll"].Effect = tt.declared
		e := &Endpoint{conn: new(Conn), Descriptor: ep.Descriptor{ClusterDigests: contract.Digests}}
		e.Descriptor.Protocol.V = tt.v
		e.conn.contracts.use(contract.Digests, contract)
		got := string(ep.CodeOf(e.resolve(t.Context())))
		if got == "" {
			got = e.Effect("roll")
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("protocol %d with the effect %q (-want +got):\n%s", tt.v, tt.declared, diff)
		}
	}
}

func TestContractCacheIsBounded(t *testing.T) {
	var k contracts
	name := func(i int) []string { return []string{fmt.Sprint(i)} }
	for i := range maxContracts + 1 {
		k.use(name(i), &ep.Contract{Digests: name(i)})
		k.use(name(0), nil)
	}
	if len(k.kept) != maxContracts || k.use(name(0), nil) == nil || k.use(name(1), nil) != nil {
		t.Errorf("got %d contracts, want %d, without the one that was used least recently", len(k.kept), maxContracts)
	}
}

// TestEndMatchesItsAcceptance covers terminal facts that the commit service never writes.
func TestEndMatchesItsAcceptance(t *testing.T) {
	const spine = `{"v":1,"id":"a","caller":{"id":"local.ann","lifecycleUid":"aaaaaaaaaaaaaaaaaaaaaaaaaa"},"ts":1,"fingerprint":%q,"sourceSeq":%d,%s}`
	for route, outcome := range map[string]string{"effects": `"outcome":"ran"`, "pool.main": `"disposition":"committed"`} {
		s := &Submission{ID: "a", Decision: &ep.Decision{Route: route, Fingerprint: "f", SourceSeq: 7}}
		var got []bool
		for _, fact := range []string{fmt.Sprintf(spine, "f", 7, outcome), fmt.Sprintf(spine, "f", 8, outcome), fmt.Sprintf(spine, "g", 7, outcome)} {
			end, err := s.parseEnd([]byte(fact))
			got = append(got, err == nil && end.State == ep.GoalSucceeded)
		}
		if diff := cmp.Diff([]bool{true, false, false}, got); diff != "" {
			t.Errorf("%s: its own fact, another sequence, another fingerprint (-want +got)\n%s", route, diff)
		}
	}
}
