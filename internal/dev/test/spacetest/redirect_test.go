//go:build integration

package spacetest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// The redirects that an agent's grants allow. Every agent may publish; one that reads directly may also call the API.
var (
	publishing = []string{"acknowledgement", "duplicate", "no responders", "refusal"}
	reading    = []string{"+NXT message", "+NXT status", "CONSUMER.CREATE", "CONSUMER.DELETE", "CONSUMER.INFO", "INFO", "STREAM.INFO",
		"STREAM.MSG.GET",
		"expiry", "heartbeat", "message", "no message", "push"}
)

// agents are the credentials of the redirect test, with their expected redirects.
var agents = []struct {
	name   string
	values map[string]any
	kinds  []string
}{
	{"direct", person("dirk", map[string]any{"role": "dirkrole", "allowPublish": []any{"general"}, "allowSubscribe": []any{"general"}}),
		slices.Concat(reading, publishing)},
	{"mediated", person("meda", map[string]any{"reads": "mediated", "role": "medarole", "allowPublish": []any{"general"},
		"allowSubscribe": []any{"general"}}), publishing},
	{"full", person("fred", map[string]any{"role": "fredrole", "allowPublish": []any{">"}, "allowSubscribe": []any{">"},
		"capabilities": []any{
			map[string]any{"endpoint": "com.acme.fred", "whole": true, "registered": []any{"work", "cancel"}, "targets": []any{"none", "self", "owner", "any"},
				"events": []any{">"},
				"commands": []any{
					map[string]any{"name": "work", "class": "journal", "action": true, "targets": []any{"self"}},
					map[string]any{"name": "cancel", "class": "ephemeral", "rails": []any{"one", "all"}, "targets": []any{"self"}},
					map[string]any{"name": "describe", "class": "ephemeral", "rails": []any{"one", "all"}, "targets": []any{"self"}}}}}}),
		slices.Concat(reading, publishing)},
}

// beyond are requests that no agent may send, so it cannot redirect their replies (docs/broker-facts.md#redirected-replies).
var beyond = []string{"DIRECT.GET.CHAT_main", "DIRECT.GET.CHAT_main." + wire + "chat.a.b.c", "STREAM.SNAPSHOT.CHAT_main",
	"STREAM.MSG.GET.CHAT_main",
	"STREAM.NAMES", "STREAM.LIST", "CONSUMER.NAMES.CHAT_main", "CONSUMER.LIST.CHAT_main", "CONSUMER.MSG.NEXT.CHAT_main.fanout",
	"STREAM.RESTORE.CHAT_main", "STREAM.CREATE.EVIL", "STREAM.PURGE.CHAT_main", "CONSUMER.CREATE.CHAT_main",
	"CONSUMER.DURABLE.CREATE.CHAT_main.evil"}

// TestRedirects has an agent redirect replies to every authority store. In the topology split no row changes; in single the test shows the
// remaining risk.
func TestRedirects(t *testing.T) {
	t.Parallel()
	topologies(t, func(t *testing.T, s *spacetest.Space) {
		v := newVault(t, s)
		for _, store := range authority {
			if split := s.Home(t, store) == "authority"; split != (s.Topology.Name == "split") {
				t.Fatalf("%s stands in %s", store, s.Home(t, store))
			}
			v.put(store, "old")
		}
		for _, who := range agents {
			s.Provision(t, "principal", who.values)
			t.Run(who.name, func(t *testing.T) {
				hands := thieves(t, s, "agent", who.values)
				if len(hands) != 1 {
					t.Fatalf("an agent has %d credentials, want one", len(hands))
				}
				redirectAll(t, newVault(t, s), hands[0], hands[0].redirects(), who.kinds)
				beyondReach(t, hands[0])
			})
		}
		t.Run("unlimited", func(t *testing.T) {
			set := &compile.PermissionSet{Profile: "unlimited", Account: s.Home(t, "agent")}
			h := newThief(t, s, s.Unlimited(t, set.Account), set, "")
			redirectAll(t, newVault(t, s), h, h.ungranted(), []string{"DIRECT.GET of a sequence", "DIRECT.GET of a subject", "STREAM.NAMES", "STREAM.SNAPSHOT"})
		})
	})
}

// redirectAll tries every redirect of one agent and counts the rows that each changes.
func redirectAll(t *testing.T, v *vault, h *thief, redirects []redirect, kinds []string) {
	rows, tried := map[string]int{}, 0
	before := v.snapshots(nil)
	for _, r := range redirects {
		if _, again := rows[r.kind]; again && v.s.Topology.Name == "single" {
			continue // one of each kind is enough to show the residual
		}
		was := h.landed()
		h.fire(r, append(v.targets(h.id()), "witness."+h.id()))
		v.settle()
		if lands, want := h.landed() > was, r.kind != silent; lands != want {
			t.Errorf("%s: lands in a stream of its own account: %t, want %t", r.kind, lands, want)
		}
		after := v.snapshots(before)
		rows[r.kind] += 0
		for _, store := range authority {
			rows[r.kind] += changed(before[store], after[store])
			if d := cmp.Diff(before[store], after[store]); d != "" && v.s.Topology.Name == "split" {
				t.Errorf("%s: %s changed (-before +after):\n%s", r.kind, store, d)
			}
		}
		before, tried = after, tried+1
	}
	kinds = slices.Sorted(slices.Values(kinds))
	if d := cmp.Diff(kinds, sorted.Keys(rows)); d != "" || tried == 0 {
		t.Errorf("redirects that the grants convey (-want +got):\n%s", d)
	}
	total := 0
	for _, kind := range kinds {
		total += rows[kind]
		if single := v.s.Topology.Name == "single"; single && kind != silent && rows[kind] == 0 {
			t.Errorf("%s: changes no row, want it to in one account", kind)
		}
		t.Logf("%s: %d rows of authority changed", kind, rows[kind])
	}
	t.Logf("%d redirects onto %d targets each, %d rows changed", tried, len(v.targets("x")), total)
}

// ungranted are the redirects that need more rights than an agent has. Their replies still stay in the agents' account.
func (h *thief) ungranted() []redirect {
	const said = wire + "chat." + vera + ".vera.said"
	stored, err := h.js.Publish(said, []byte("said"))
	if err != nil {
		h.t.Fatal(err)
	}
	snapshot := probe.Call{Verb: "STREAM.SNAPSHOT", Stream: "CHAT_main"}
	publish := func(c probe.Call) func([]string) {
		return func(targets []string) {
			for _, target := range targets {
				h.must(natstest.PubOp(c.Subject(), target, c.Body()))
			}
		}
	}
	return []redirect{
		{"DIRECT.GET of a sequence", publish(probe.Call{Verb: "DIRECT.GET", Stream: "CHAT_main", Seq: int(stored.Sequence)})},
		{"DIRECT.GET of a subject", publish(probe.Call{Verb: "DIRECT.GET", Stream: "CHAT_main", Filter: said})},
		{"STREAM.NAMES", publish(probe.Call{Verb: "STREAM.NAMES"})},
		{"STREAM.SNAPSHOT", func(targets []string) {
			for _, target := range targets { // the reply goes to the thief, the stream data to the target
				snapshot.Deliver = target
				if _, err := h.Request(snapshot.Subject(), []byte(snapshot.Body()), spacetest.Patience); err != nil {
					h.t.Fatal(err)
				}
			}
		}},
	}
}

// targets returns an existing and a free subject of every authority store.
func (v *vault) targets(id string) []string {
	out := []string{wire + "ept." + ofEnd + "." + id + ".armed"}
	for _, store := range authority {
		out = append(out, row(store, "old"), row(store, id))
	}
	return out
}

func (v *vault) snapshots(before map[string]shot) map[string]shot {
	v.t.Helper()
	out := map[string]shot{}
	for _, store := range authority {
		out[store] = v.snapshot(store, before[store])
	}
	return out
}

// beyondReach checks that the server refuses ungranted requests, and reply subjects that are server API requests.
func beyondReach(t *testing.T, h *thief) {
	t.Helper()
	for _, api := range beyond {
		h.Refuses("PUB $JS.API." + api)
	}
	own := wire + "inst." + vera + ".vera." + owner + "." + h.actor
	for _, reply := range probe.APIReplies("CHAT_main", "fanout") {
		if errs := h.Do(natstest.PubOp(own, reply, "x"))[0].Errs; len(errs) != 1 || !strings.HasPrefix(errs[0], "Permissions Violation") {
			t.Errorf("reply %s: got %v, want a permissions violation", reply, errs)
		}
	}
	h.must(natstest.PubOp(own, "witness."+h.id(), "x")) // control: the same publish with another reply
}
