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
