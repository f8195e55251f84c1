package compile_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// capable returns an agent with one capability on the endpoint "build", with the given commands, whole flag and registered commands.
func capable(commands []string, whole any, registered []string) compile.Input {
	list := []any{}
	for _, name := range commands {
		list = append(list, map[string]any{"name": name, "class": "ephemeral", "rails": []any{"one"}, "targets": []any{"self"}})
	}
	capability := map[string]any{"endpoint": "build", "commands": list, "targets": []any{"self"}}
	if whole != nil {
		capability["whole"] = whole
	}
	if registered != nil {
		capability["registered"] = anys(registered)
	}
	return compile.Input{Values: map[string]any{"space": "main", "owner": owner, "actor": "alice", "uid": uid, "capabilities": []any{capability}},
		Pos: map[string]problem.Pos{"capabilities.0.whole": {File: "f", Line: 1}, "capabilities.0.registered.0": {File: "f", Line: 2},
			"capabilities.0.registered.1": {File: "f", Line: 3}, "capabilities.0.registered.2": {File: "f", Line: 4}}}
}

func bindCapable(t testing.TB, c *contract.Contract, in compile.Input) problem.Problems {
	t.Helper()
	topology, _ := c.Topology("")
	_, err := compile.NewScope(c, topology, c.Profiles["agent"], in)
	var probs problem.Problems
	if err != nil && !errors.As(err, &probs) {
		t.Fatal(err)
	}
	return probs
}

// TestWhole checks that "*" in the command position requires a list of all registered commands, including cancel.
func TestWhole(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	const enumerate = "enumerate the commands instead; or list in registered every command that the endpoint registers, cancel included"
	for _, tt := range []struct {
		name       string
		commands   []string
		whole      any
		registered []string
		want, hint string
	}{
		{"enumerated", []string{"run"}, nil, nil, "", ""},
		{"enumerated in words", []string{"run"}, false, nil, "", ""},
		{"all of it", []string{"run", "cancel"}, true, []string{"run", "cancel"}, "", ""},
		{"all of it and more", []string{"run", "cancel", "describe"}, true, []string{"cancel", "run"}, "", ""},
		{"nothing registered", []string{"run", "cancel"}, true, nil,
			`f:1:0: parameter capabilities.0.whole is true, but registered lacks an element (found nothing, expected "cancel" among them)`, enumerate},
		{"no command registered", []string{"run", "cancel"}, true, []string{},
			`f:1:0: parameter capabilities.0.whole is true, but registered lacks an element (found nothing, expected "cancel" among them)`, enumerate},
		{"no cancel", []string{"run", "stop"}, true, []string{"run", "stop"},
			`f:1:0: parameter capabilities.0.whole is true, but registered lacks an element (found "run, stop", expected "cancel" among them)`, enumerate},
		{"a command left out", []string{"run", "cancel"}, true, []string{"run", "stop", "cancel"},
			`f:3:0: parameter capabilities.0.registered.1 has the value "stop", which is missing from commands.name; use one of run, cancel`, "add it there"},
		{"left out of an enumeration", []string{"run"}, false, []string{"stop"},
			`f:2:0: parameter capabilities.0.registered.0 has the value "stop", which is missing from commands.name; use one of run`, "add it there"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			probs := bindCapable(t, c, capable(tt.commands, tt.whole, tt.registered))
			got, hint := "", ""
			if len(probs) > 0 {
				got, hint = probs.Error(), probs[0].Hint
			}
			if d := cmp.Diff([]string{tt.want, tt.hint}, []string{got, hint}); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

// TestWholeExhaustive tries all lists of four names. A whole capability must bind exactly when the registered commands include cancel and
// are all listed.
func TestWholeExhaustive(t *testing.T) {
	t.Parallel()
	c, names := embedded(t), []string{"a", "b", "c", "cancel"}
	subset := func(bits int) []string {
		out := []string{}
		for i, n := range names {
			if bits>>i&1 == 1 {
				out = append(out, n)
			}
		}
		return out
	}
	bound := map[bool]int{}
	for bits := range 1 << 9 {
		commands, registered, whole := subset(bits&15), subset(bits>>4&15), bits>>8 == 1
		missing := slices.ContainsFunc(registered, func(n string) bool { return !slices.Contains(commands, n) })
		want := !missing && (!whole || slices.Contains(registered, "cancel"))
		if got := len(bindCapable(t, c, capable(commands, whole, registered))) == 0; got != want {
			t.Errorf("commands %v, registered %v, whole %v: bound %v, want %v", commands, registered, whole, got, want)
		}
		if want {
			bound[whole]++
		}
	}
	if bound[true] != 27 || bound[false] != 81 { // a name is in both, in commands alone or in neither; cancel is in both
		t.Errorf("bound %v, want 27 whole and 81 enumerated", bound)
	}
}

// TestJoin checks that a parameter given twice is refused with both positions, and that an alias becomes the declared name.
func TestJoin(t *testing.T) {
	t.Parallel()
	p := embedded(t).Profiles["endpoint-serve"]
	file := func(name string, keys ...string) compile.Input {
		in := compile.Input{Values: map[string]any{}, Pos: map[string]problem.Pos{}}
		for i, k := range keys {
			in.Values[k], in.Pos[k], in.Pos[k+".0.x"] = name, problem.Pos{File: name, Line: i + 1, Col: 1}, problem.Pos{File: name, Line: i + 1, Col: 9}
		}
		return in
	}
	for _, tt := range []struct {
		name  string
		files []compile.Input
		want  string
		keys  []string
	}{
		{"none", nil, "", []string{}},
		{"one", []compile.Input{file("a", "name", "epoch")}, "", []string{"endpoint", "epoch"}},
		{"two", []compile.Input{file("a", "name"), file("b", "epoch")}, "", []string{"endpoint", "epoch"}},
		{"unknown keys are for the binder", []compile.Input{file("a", "nmae")}, "", []string{"nmae"}},
		{"one key twice", []compile.Input{file("a", "epoch"), file("b", "name", "epoch")}, "b:2:1: parameter epoch is given twice, also at a:1:1", nil},
		{"both keys", []compile.Input{file("a", "endpoint", "name")}, "a:2:1: parameter endpoint is given twice, as endpoint and as name, also at a:1:1", nil},
		{"both keys, the other way", []compile.Input{file("a", "name", "endpoint")}, "a:2:1: parameter endpoint is given twice, as name and as endpoint, also at a:1:1", nil},
		{"both keys in two files", []compile.Input{file("a", "endpoint"), file("b", "name")}, "b:1:1: parameter endpoint is given twice, as endpoint and as name, also at a:1:1", nil},
		{"an unknown key twice", []compile.Input{file("a", "x"), file("b", "x")}, "b:1:1: parameter x is given twice, also at a:1:1", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			got, err := compile.Join(p, tt.files...)
			text := ""
			if err != nil {
				text = err.Error()
			}
			if text != tt.want {
				t.Fatalf("got %q, want %q", text, tt.want)
			}
			if err != nil {
				return
			}
			if d := cmp.Diff(tt.keys, sorted.Keys(got.Values)); d != "" && len(tt.keys)+len(got.Values) > 0 {
				t.Errorf("keys (-want +got):\n%s", d)
			}
			for _, k := range tt.keys {
				if got.Pos[k] == (problem.Pos{}) || got.Pos[k+".0.x"] == (problem.Pos{}) {
					t.Errorf("%s has no position", k)
				}
			}
		})
	}
}

// TestOwn checks that a subtree of a kind keyed by caller must be the holder's own, in a reader and in a capability's reads (§13.9).
func TestOwn(t *testing.T) {
	t.Parallel()
	c, mine := embedded(t), owner+".alice."+uid
	hint := "use the user's own owner, actor, uid"
	for _, tt := range []struct {
		subtree string
		want    string
	}{
		{"goal.build." + mine + ".>", ""},
		{"goal.build." + mine + ".g1.status", ""},
		{"goal.*." + mine + ".>", ""},
		{"goal.build", ""}, // too short to be a goal
		{"svc.>", ""},
		{"svc.build.*.spec", ""},
		{"cp.build.>", ""},
		{"goal.>", `which reaches beyond the holder's own goal; use "goal.*.` + mine + `.>"`},
		{"goal.build.>", `which reaches beyond the holder's own goal; use "goal.*.` + mine + `.>"`},
		{"goal.build.*.alice." + uid + ".>", "which reaches beyond the holder's own goal"},
		{"goal.build." + owner + ".alice.*.>", "which reaches beyond the holder's own goal"},
		{"goal.build." + owner + ".alice.>", "which reaches beyond the holder's own goal"},
		{"goal.build." + owner + ".bob." + uid + ".>", "which reaches beyond the holder's own goal"},
		{"*.build." + mine + ".>", "which reaches kind answer"},
	} {
		t.Run(tt.subtree, func(t *testing.T) {
			t.Parallel()
			reader := capable([]string{"run"}, nil, nil)
			reader.Values["readers"] = []any{map[string]any{"record": map[string]any{"gid": "g", "n": "0", "subtree": tt.subtree}}}
			reads := capable([]string{"run"}, nil, nil)
			reads.Values["capabilities"].([]any)[0].(map[string]any)["reads"] = []any{tt.subtree}
			for path, in := range map[string]compile.Input{"readers.0.record.subtree": reader, "capabilities.0.reads.0": reads} {
				probs := bindCapable(t, c, in)
				switch {
				case tt.want == "" && len(probs) > 0:
					t.Errorf("%s: got %v, want none", path, probs)
				case tt.want != "" && (len(probs) != 1 || !strings.HasPrefix(probs[0].Error(), "parameter "+path+` has the value "`+tt.subtree+`", `+tt.want)):
					t.Errorf("%s: got %v, want %s", path, probs, tt.want)
				case strings.Contains(tt.want, "own") && probs[0].Hint != hint:
					t.Errorf("%s: hint %q, want %q", path, probs[0].Hint, hint)
				}
			}
		})
	}
	// a mediator reads for several callers and has no identity of its own here
	topology, _ := c.Topology("")
	if _, err := compile.NewScope(c, topology, c.Profiles["read-mediator"], compile.Input{Values: map[string]any{"space": "main", "endpoint": "build",
		"instance": uid, "epoch": "0", "callers": []any{map[string]any{"owner": owner, "actor": "bob", "uid": uid,
			"readers": []any{map[string]any{"record": map[string]any{"gid": "g", "n": "0", "subtree": "goal.build." + mine + ".>"}}}}}}}); err != nil {
		t.Errorf("read-mediator: %v", err)
	}
	// a provisioner must be told whose readers to create
	if _, err := compile.NewScope(c, topology, c.Profiles["provisioner"], compile.Input{Values: map[string]any{"space": "main", "uid": uid,
		"readers": []any{map[string]any{"record": map[string]any{"gid": "g", "n": "0", "subtree": "goal.build." + mine + ".>"}}}}}); err == nil {
		t.Error("provisioner: bound without an owner, want refused")
	}
}

// TestFrom checks that an endpoint without a stated principal gets one derived from its instance.
func TestFrom(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	topology, _ := c.Topology("")
	for _, tt := range []struct {
		stated map[string]any
		want   string
	}{
		{map[string]any{}, "local." + uid},
		{map[string]any{"owner": owner}, owner + "." + uid},
		{map[string]any{"owner": owner, "actor": "bob"}, owner + ".bob"},
	} {
		values := map[string]any{"space": "main", "endpoint": "build", "instance": uid, "epoch": "0", "commands": []any{}}
		for k, v := range tt.stated {
			values[k] = v
		}
		s, err := compile.NewScope(c, topology, c.Profiles["endpoint-serve"], compile.Input{Values: values})
		if err != nil {
			t.Fatal(err)
		}
		tags, err := s.Tags()
		if want := "principal:" + tt.want; err != nil || !slices.Contains(tags, want) {
			t.Errorf("tags %v (%v), want %s", tags, err, want)
		}
	}
}

func TestNull(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"role":  "parameter role cannot be null; omit it instead",
		"actor": "parameter actor must be text that fits actor, not null",
	} {
		in := capable([]string{"run"}, nil, nil)
		in.Values[name] = problem.Null{}
		if probs := bindCapable(t, embedded(t), in); probs.Error() != want {
			t.Errorf("got %v, want %s", probs, want)
		}
	}
}
