package page_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var update = flag.Bool("update", false, "rewrite testdata/browser/api.d.ts")

// declarations holds TypeScript interfaces by name.
type declarations map[string]string

// of returns the TypeScript type for t's JSON, and declares the interfaces that it needs.
func (d declarations) of(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return d.of(t.Elem())
	case reflect.Slice:
		return d.of(t.Elem()) + "[]"
	case reflect.Map:
		return "Record<string, " + d.of(t.Elem()) + ">"
	case reflect.String:
		return "string"
	case reflect.Bool:
		return "boolean"
	case reflect.Struct:
		members := ""
		for _, f := range reflect.VisibleFields(t) {
			if name, option, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
				if option != "" {
					name += "?"
				}
				members += fmt.Sprintf("    %s: %s\n", name, d.of(f.Type))
			}
		}
		declaration := fmt.Sprintf("  interface %s {\n%s  }\n", t.Name(), members)
		if other, taken := d[t.Name()]; taken && other != declaration {
			panic("two types of the API have the name " + t.Name())
		}
		d[t.Name()] = declaration
		return t.Name()
	}
	return "number"
}

// TestTypesAreCurrent checks that api.d.ts, against which the page's scripts are type-checked, matches the inbox's Go types.
func TestTypesAreCurrent(t *testing.T) {
	const path = "testdata/browser/api.d.ts"
	d := declarations{}
	for _, body := range []any{
		inbox.Now{}, inbox.Group{}, inbox.File{}, inbox.History{}, inbox.Rules{}, inbox.Offer{}, inbox.Answer{}, inbox.GroupSent{},
		inbox.Ack{},
	} {
		d.of(reflect.TypeOf(body))
	}
	want := "// Code generated from package inbox by go test -update. DO NOT EDIT.\ndeclare namespace API {\n"
	for _, name := range slices.Sorted(maps.Keys(d)) {
		want += d[name]
	}
	want += "}\n"
	if *update {
		natstest.OK(t, os.WriteFile(path, []byte(want), 0o644))
	}
	got, err := os.ReadFile(path)
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("%s is not current; run go test ./broker/aep/page -update: %v\n%s", path, err, diff)
	}
}
