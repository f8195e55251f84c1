package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/txtar"
)

// released is a module with a package that programs import, a command, and an internal package.
const released = `
-- go.mod --
module example.org/m

go 1.26
-- cmd/main.go --
package main

func Main() {}
func main() {}
-- pub/pub.go --
package pub

import "example.org/m/internal/in"

type Box struct {
	Field  map[string]*in.Field
	hidden in.Hidden
}

type Seq[T any] func(T)

const First = in.First

var Value = in.Made()

func Walk(each func(in.Param) Seq[*in.Result]) {}
func Take(in.Result) {}
-- internal/in/in.go --
package in

type (
	Done  struct{ InDone int }
	Field struct {
		embedded
		Inner  []Inner
		hidden Hidden
	}
	Hidden   struct{ InHidden int }
	Inner    interface{ Do() Done }
	Kind     int
	Method   struct{ InMethod int }
	Param    struct{ mixin }
	mixin    struct{}
	Promoted struct{ InPromoted int }
	Result   struct{ InResult int }
	Value    struct{ InValue int }
	embedded struct{ Promoted Promoted }
)

const First Kind = 1

func Made() *Value              { return nil }
func Unused()                   {}
func (*mixin) Mixed()           {}
func (*Param) Exported() Method { return Method{} }
`

// module writes released, with pairs of old and new text replaced, to a new folder.
func module(t *testing.T, edits ...string) string {
	t.Helper()
	text := released
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(text, edits[i]) {
			t.Fatalf("the sample has no %q", edits[i])
		}
		text = strings.ReplaceAll(text, edits[i], edits[i+1])
	}
	dir := filepath.Join(t.TempDir(), "v")
	fsys, err := txtar.FS(txtar.Parse([]byte(text)))
	if err == nil {
		err = os.CopyFS(dir, fsys)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestCompare(t *testing.T) {
	old, err := load(module(t))
	if err != nil {
		t.Fatal(err)
	}
	const moved = "internal/base/other"
	oneMoves := []string{"Result   struct{ InResult int }", "Result = other.Result", "package in\n",
		"package other\n\ntype Result struct{ InResult int }\n-- internal/in/types.go --\npackage in\n\nimport \"example.org/m/" + moved + "\"\n",
		"internal/in/in.go", moved + "/other.go"}
	for name, c := range map[string]struct {
		edits []string
		want  []string
	}{
		"nothing changes":         {},
		"a function is added":     {edits: []string{"func Take", "func More() {}\nfunc Take"}},
		"hidden things change":    {edits: []string{"InHidden", "Other", "Unused", "Another", "func Main", "func Next"}},
		"the package moves":       {edits: []string{"internal/in", "internal/core/in"}},
		"one type moves":          {edits: oneMoves},
		"a function is removed":   {[]string{"func Take", "func take"}, []string{"example.org/m/pub: Take: removed"}},
		"a package is removed":    {[]string{"pub/pub.go", "lib/pub.go"}, []string{"package example.org/m/pub: removed"}},
		"one type moves, changed": {append(oneMoves[:6:6], "InResult", "X"), []string{"internal package in: Result.InResult: removed"}},
		"a type is split": {append(oneMoves[:6:6], "Result = other.Result", "Result struct{ InResult int }\nTwin = other.Result", "Take(in.Result", "Take(in.Twin"),
			[]string{"internal package in: Result: split into 2 types, so a value of one no longer fits another"}},
		"a moved constant changes": {[]string{"internal/in", "internal/core/in", "Kind = 1", "Kind = 2"},
			[]string{"example.org/m/pub: First: value changed from 1 to 2"}},
		"a moved method is removed": {[]string{"internal/in", "internal/core/in", "Exported()", "unexported()"},
			[]string{"internal package in: (*Param).Exported: removed"}},
		"a promoted method is lost": {[]string{"struct{ mixin }", "struct{}"},
			[]string{"internal package in: (*mixin).Mixed, method set of *Param: removed"}},
		"every moved type loses a field": {[]string{"internal/in", "internal/core/in", "{ In", "{ Now"}, []string{
			"internal package in: Done.InDone: removed", "internal package in: Method.InMethod: removed",
			"internal package in: Promoted.InPromoted: removed", "internal package in: Result.InResult: removed",
			"internal package in: Value.InValue: removed"}},
	} {
		t.Run(name, func(t *testing.T) {
			current, err := load(module(t, c.edits...))
			if err != nil {
				t.Fatal(err)
			}
			got, _ := compare(old, current)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("breaks (-want +got):\n%s", diff)
			}
		})
	}
}

// A change fails the check, whichever release it breaks.
func TestExitCodes(t *testing.T) {
	one, two := module(t), module(t, "func Take", "func More() {}\nfunc Take")
	for _, c := range []struct {
		dirs []string
		want int
	}{
		{[]string{two, one, two}, 0},
		{[]string{one, one, two, one}, 3},
		{[]string{one, module(t, "package pub", "package pub\nvar X missing")}, 1},
		{[]string{module(t, "func Take", "func More(in.Hidden) {}\nfunc Take"), one}, 3},
		{[]string{one}, 2},
	} {
		var out bytes.Buffer
		if got := run(c.dirs, &out, &out); got != c.want {
			t.Errorf("exit %d, want %d:\n%s", got, c.want, &out)
		}
	}
}

func TestUnpromised(t *testing.T) {
	old, err := load(module(t))
	if err != nil {
		t.Fatal(err)
	}
	hidden := []string{"internal package in: Hidden: newly reachable from a public package"}
	for _, c := range []struct {
		name  string
		edits []string
		want  []string
	}{
		{"no change", nil, nil},
		{"a function with a promised type", []string{"func Take", "func More(in.Param) {}\nfunc Take"}, nil},
		{"a function with another type", []string{"func Take", "func More([]*in.Hidden) {}\nfunc Take"}, hidden},
		{"a field of a promised type", []string{"InValue int", "InValue int; More Hidden"}, hidden},
		{"a method of a promised type", []string{"func Unused()", "func (Value) More(Hidden) {}\nfunc Unused()"}, hidden},
		{"a function of the internal package", []string{"func Unused()", "func Unused(Hidden)"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			current, err := load(module(t, c.edits...))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, unpromised(current, []api{old})); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
