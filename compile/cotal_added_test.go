package compile_test

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
)

// TestGrantsOfParameters compares the entries that optional parameters add to a credential with §13.9. The tables of the profiles leave
// these parameters out.
func TestGrantsOfParameters(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	c := embedded(t)
	const e = "com.acme.deploy"
	capability := func(command object, events ...any) object {
		return object{"capabilities": []any{object{"endpoint": e, "commands": []any{command}, "events": events}}}
	}
	plan := func(rail string, target object) object {
		return object{"name": "plan", "class": "ephemeral", "rails": []any{rail}, "instance": instance, "targets": []any{target}}
	}
	none := object{"none": object{}}
	readers := object{"readers": []any{object{"dec": object{"endpoint": e}}, object{"goal": object{"endpoint": e}},
		object{"events": object{"endpoint": e, "gid": "g1", "n": "0", "topic": "build.>"}},
		object{"progress": object{"endpoint": e, "gid": "g1", "n": "1"}},
		object{"record": object{"gid": "g2", "n": "0", "subtree": "svc.com_acme_deploy.>"}}}}
	provisioned := func(durable, filter string) []string {
		return []string{"API.CONSUMER.CREATE." + durable + "." + filter, "API.CONSUMER.<INFO|DELETE>." + durable}
	}
	for _, tt := range []struct {
		name, profile string
		with          object
		want          held
	}{
		{"one", "agent", capability(plan("one", none)), held{pub: []string{"P.ep.one.<e>.plan.<cT>.*"}}},
		{"all", "agent", capability(plan("all", none)), held{pub: []string{"P.ep.all.<e>.plan.<cT>.*"}}},
		{"inst", "agent", capability(plan("inst", none)), held{pub: []string{"P.ep.inst.<e>.<iid>.plan.<cT>.*"}}},
		{"self", "agent", capability(plan("one", object{"self": object{}})), held{pub: []string{"P.ep.one.<e>.plan.self.<cT>.*"}}},
		{"owner", "agent", capability(plan("one", object{"owner": object{}})), held{pub: []string{"P.ep.one.<e>.plan.owner.<owner>.<cT>.*"}}},
		{"child", "agent", capability(plan("one", object{"child": object{}})), held{pub: []string{"P.ep.one.<e>.plan.child.<owner>.<cT>.*"}}},
		{"ledger", "agent", capability(plan("one", object{"ledger": object{"tOwner": "local"}})),
			held{pub: []string{"P.ep.one.<e>.plan.ledger.local.<cT>.*"}}},
		{"handle", "agent", capability(plan("one", object{"handle": object{"tOwner": caller["owner"], "tActor": "bob", "tUid": callerUID}})),
			held{pub: []string{"P.ep.one.<e>.plan.handle.<tT>.<cT>.*"}}},
		{"action and events", "agent", capability(object{"name": "deploy", "class": "journal", "action": true, "targets": []any{none}}, "build.>"),
			held{pub: []string{"P.epj.<e>.deploy.<cT>"}, sub: []string{"P.epe.<e>.*.*.goal.<cT>.>", "P.epe.<e>.*.*.ev.build.>"}}},
		{"an endpoint's durables", "provisioner", object{"endpoint": e, "pools": []any{"build"}}, held{pub: slices.Concat(
			provisioned("EPW_<space>.pool_<e>_build", "P.epw.<e>.build.>"), provisioned("EPF_<space>.eff_<e>", "P.epf.<e>.dec.>"))}},
		{"a caller's readers", "provisioner", readers, held{pub: slices.Concat(
			provisioned("EPF_<space>.dec_<uid>-<e>", "P.epf.<e>.dec.<cT>.>"), provisioned("EPF_<space>.goal_<uid>-<e>", "P.epf.<e>.goal.<cT>.>"),
			provisioned("EPE_<space>.eve_<uid>-<e>-g1-0", "P.epe.<e>.*.*.ev.build.>"),
			provisioned("EPE_<space>.eve_<uid>-<e>-g1-1", "P.epe.<e>.*.*.goal.<cT>.>"),
			provisioned("<REC>.rec_<uid>-g2-0", "$KV.cotal_records_<space>.svc.<e>.>"))}},
		{"a retired caller's readers", "deprovisioner", readers, held{pub: []string{"API.CONSUMER.DELETE.EPF_<space>.<dec|goal>_<uid>-<e>",
			"API.CONSUMER.DELETE.EPE_<space>.eve_<uid>-<e>-g1-<0|1>", "API.CONSUMER.DELETE.<REC>.rec_<uid>-g2-0"}}},
	} {
		entries := func(with object) held {
			values := object{"space": "main", "connId": "conn_id-0123456789abcdef", "owner": owner, "actor": "alice", "uid": uid}
			set := compileSet(t, c, "single", tt.profile, merge(values, with))
			return held{entryTexts(set.Pub.Allow), entryTexts(set.Sub.Allow)}
		}
		without, got := entries(nil), entries(tt.with)
		checkLists(t, tt.name+", pub.allow", lines(slices.Concat(tt.want.pub, without.pub)), got.pub)
		checkLists(t, tt.name+", sub.allow", lines(slices.Concat(tt.want.sub, without.sub)), got.sub)
	}
}

// TestTokensOfGrants checks that a grant id has no separator, and that a reconciler gets no grant for anything but one item (§13.9).
func TestTokensOfGrants(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	c := embedded(t)
	topology, _ := c.Topology("single")
	admits := func(profile string, with object) bool {
		values := merge(object{"space": "main", "connId": "conn_id-0123456789abcdef", "owner": owner, "actor": "alice"}, with)
		_, err := compile.NewScope(c, topology, c.Profiles[profile], compile.Input{Values: values})
		return err == nil
	}
	for gid, want := range map[string]bool{"g1": true, "g-1": false, "g_1": false, "G1": false, "": false} {
		for kind, fields := range map[string]object{"events": {"endpoint": "ci", "topic": "build.>"}, "progress": {"endpoint": "ci"},
			"record": {"subtree": "svc.ci.>"}} {
			reader := object{kind: merge(fields, object{"gid": gid, "n": "0"})}
			if got := admits("provisioner", object{"uid": uid, "readers": []any{reader}}); got != want {
				t.Errorf("%s with the grant id %q: admitted %t, want %t", kind, gid, got, want)
			}
		}
	}
	item := func() object { return coordOf(object{"endpoint": "ci", "pool": "build", "id": "r1"}) }
	if !admits("drain-reconciler", item()) {
		t.Error("a well-formed item is refused")
	}
	for token := range item() {
		for _, bad := range []string{"*", ">", "a.>", "a..b", ""} {
			if admits("drain-reconciler", merge(item(), object{token: bad})) {
				t.Errorf("an item with the %s %q is admitted", token, bad)
			}
		}
	}
}
