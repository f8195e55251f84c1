package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"
)

// sample is a module with a package that programs import, a command, and an internal package.
const sample = `
-- go.mod --
module example.org/m
-- cmd/main.go --
package main

import "example.org/m/internal/in"

func Main() in.Command { return in.Command{} }
-- pub/pub.go --
package pub

import other "example.org/m/internal/in"

type Holder struct {
	Field  map[string]*other.Field
	hidden other.Hidden
}

type unused struct{ Field other.Hidden }

var Value = other.Made()

func Walk(each func(in other.Param) iter.Seq[*other.Result]) { var _ other.Hidden }
-- pub/pub_test.go --
package pub

import "example.org/m/internal/in"

var Test in.Hidden
-- internal/in/in.go --
package in

type (
	Command struct{}
	Done    struct{}
	Field   struct {
		embedded
		Inner  []Inner
		hidden Hidden
	}
	Hidden   struct{}
	Inner    interface{ Do() Done }
	Method   struct{}
	Param    struct{}
	Promoted int
	Result   struct{}
	Value    struct{}
	embedded struct{ Promoted Promoted }
)

func Made() *Value               { return nil }
func (Param) Exported() Method   { return Method{} }
func (*Param) unexported(Hidden) {}
`

func parseSample(t *testing.T) api {
	t.Helper()
	fsys := fstest.MapFS{}
	for _, f := range txtar.Parse([]byte(sample)).Files {
		fsys[f.Name] = &fstest.MapFile{Data: f.Data}
	}
	src, err := parseTree(fsys)
	if err != nil {
		t.Fatal(err)
	}
	return src.api()
}

// TestAPI checks that exactly the internal types reachable from exported declarations are part of the API.
func TestAPI(t *testing.T) {
	got := parseSample(t)
	var types []string
	for n := range got.types {
		types = append(types, strings.TrimPrefix(n.pkg, "internal/")+"."+n.id)
	}
	slices.Sort(types)
	want := strings.Fields("in.Done in.Field in.Inner in.Method in.Param in.Promoted in.Result in.Value in.embedded")
	if diff := cmp.Diff(want, types); diff != "" {
		t.Errorf("types of internal packages (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"pub"}, slices.Sorted(maps.Keys(got.packages))); diff != "" {
		t.Errorf("packages (-want +got):\n%s", diff)
	}
}

// TestBreaks checks that a line of apidiff's report is kept if it concerns the API or is not recognized.
func TestBreaks(t *testing.T) {
	a := parseSample(t)
	for line, want := range map[string]bool{
		"- ./pub.Walk: removed":                                   true,
		"- ./pub.(*Holder).Do: removed":                           true,
		"- ./internal/in.Field.Inner: removed":                    true,
		"- ./internal/in.(*Param).Exported: changed from A to B":  true,
		"- ./internal/in.Param.Exported, method set of *Param: x": true,
		"- ./internal/in.Hidden: removed":                         false,
		"- ./internal/in.Made: removed":                           false,
		"- ./cmd.Main: removed":                                   false,
		"- package example.org/m/pub: removed":                    true,
		"- package example.org/m/internal/in: removed":            true,
		"- package example.org/m/cmd: removed":                    false,
		"something that a later apidiff writes":                   true,
		"":                                                        false,
	} {
		if got := len(a.breaks(line+"\n")) == 1; got != want {
			t.Errorf("%q: got %v, want %v", line, got, want)
		}
	}
}
