package diff

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// declarations returns one settable declaration of each type in guarded, by the name of the type.
func declarations(v *Version) map[string]reflect.Value {
	all := map[string]reflect.Value{}
	for _, d := range []any{v.Contract, &v.Broker, v.Topologies[0], v.Records["aim"], v.Variants["aim"], v.Kinds["debt"], v.Residuals["RISK"],
		v.Resources["ORDERS"], v.Consumers["own"], v.Profiles["clerk"], v.Lifecycles["member"], v.Settings["mode"], v.Waivers[0], v.Rows[0],
		byName(v.Invariants, "Code")["S002"], v.Fixtures.Credentials[0], v.Fixtures.Payloads[0]} {
		value := reflect.ValueOf(d).Elem()
		all[value.Type().Name()] = value
	}
	return all
}

// fieldOf returns the field that a key of rankings names.
func fieldOf(t *testing.T, v *Version, key string) reflect.Value {
	t.Helper()
	kind, name, _ := strings.Cut(key, ".")
	d, ok := declarations(v)[kind]
	if !ok || !d.FieldByName(name).CanSet() {
		t.Fatalf("%s is no field of a declaration", key)
	}
	return d.FieldByName(name)
}

// TestRankings puts a tighter and a looser value into each ranked field. A value or a ranking of another type than the field's panics.
func TestRankings(t *testing.T) {
	type config = map[string]any
	type owners = map[string][]string
	one, two := []string{"a"}, []string{"a", "b"}
	a := contract.Template{Source: "a"}
	day := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	enum := func(values []string) []*contract.Param {
		return []*contract.Param{{Name: "p", Type: &contract.Type{Kind: contract.TypeEnum, Enum: values}}}
	}
	life := func(class string, usual, most int) contract.Lifetime {
		return contract.Lifetime{Class: class, Default: time.Duration(usual) * time.Second, Max: time.Duration(most) * time.Second}
	}
	tested := map[string]bool{}
	for _, tt := range []struct {
		key          string
		tight, loose any    // nil is the zero value
		forth, back  string // back is set if any change counts
	}{
		{"Contract.Strict", true, false, "changes strict from true to false", ""},
		{"Contract.Symbols", map[string]contract.Template{"Q": a}, nil, "changes the symbol Q from a to nothing", ""},
		{"Contract.Roles", map[string]string{"doctor": "a"}, nil,
			"changes the role doctor from a to nothing", "changes the role doctor from nothing to a"},
		{"Broker.Floor", "2.12", "2.9", "changes floor from 2.12 to 2.9", ""},
		{"Broker.Floor", "2.12", "2.12.0", "", ""},
		{"Broker.Hardened", "2.15.10", "2.15.3", "changes hardened from 2.15.10 to 2.15.3", ""},
		{"Broker.MaxControlLine", 2, 1, "changes max_control_line from 2 to 1", ""},
		{"Broker.MaxPayload", 2, 1, "changes max_payload from 2 to 1", ""},
		{"Broker.Margin", 2, 1, "changes margin from 2 to 1", ""},
		{"Topology.Default", true, false, "changes default from true to false", "changes default from false to true"},
		{"Topology.Closed", two, one, "no longer closes the account b", ""},
		{"Topology.Place", map[string]string{"*": "a"}, map[string]string{"*": "b"},
			"changes the account of * from a to b", "changes the account of * from b to a"},
		{"Variant.Cases", map[string][]contract.Template{"x": {a}}, nil,
			"changes the case x from [a] to nothing", "changes the case x from nothing to [a]"},
		{"Record.Cases", map[string][]*contract.Param{"x": nil}, nil,
			"changes the case x from none to nothing", "changes the case x from nothing to none"},
		{"Record.Fields", enum(one), enum(two), "admits more values for p, such as b", ""},
		{"Choice.Default", "a", "b", "changes default from a to b", "changes default from b to a"},
		{"Choice.Values", map[string]map[string]string{"x": nil}, nil,
			"changes the value x from none to nothing", "changes the value x from nothing to none"},
		{"Residual.Covers", one, two, "now covers b", ""},
		{"Residual.Deputy", one, two, "now declares b", ""},
		{"Residual.Warn", two, one, "no longer warns in b", ""},
		{"Waiver.Until", day, day.AddDate(0, 0, 1), "changes until from 2027-01-01 to 2027-01-02", ""},
		{"Fixture.Params", config{"p": "a"}, config{"p": "b"}, "changes p from a to b", "changes p from b to a"},
		{"Row.When", []contract.Cond{{Path: one, Kind: contract.CondPresent}}, nil, "no longer has the condition a present", ""},
		{"Resource.Config", config{"max_age": int64(time.Second)}, config{"max_age": int64(0)},
			"changes max_age from 1s to 0s", "changes max_age from 0s to 1s"},
		{"Resource.Home", "a", "b", "changes account from a to b", "changes account from b to a"},
		{"Resource.Protect", two, one, "no longer protects b", ""},
		{"Resource.Closed", true, false, "changes closed from true to false", ""},
		{"Resource.Update", false, true, "changes update from false to true", ""},
		{"Resource.Delete", false, true, "changes delete from false to true", ""},
		{"Consumer.Config", config{"max_deliver": int64(-1)}, config{"max_deliver": int64(5)},
			"changes max_deliver from -1 to 5", "changes max_deliver from 5 to -1"},
		{"Consumer.Filter", &a, nil, "changes filter from a to nothing", "changes filter from nothing to a"},
		{"Consumer.Filters", []contract.Template{a}, nil, "changes filters from [a] to nothing", "changes filters from nothing to [a]"},
		{"Profile.Home", "a", "b", "changes account from a to b", "changes account from b to a"},
		{"Profile.Trust", "a", "b", "changes trust from a to b", "changes trust from b to a"},
		{"Profile.Lifetime", life("standing", 1, 2), life("standing", 1, 3), "changes the longest lifetime from 2s to 3s", ""},
		{"Profile.Lifetime", life("standing", 1, 3), life("standing", 2, 3), "changes the lifetime's default from 1s to 2s", ""},
		{"Profile.Lifetime", life("standing", 1, 1), life("none", 0, 0), "changes the lifetime's class from standing to none", ""},
		{"Profile.Lifetime", life("one-shot", 1, 1), life("standing", 1, 1),
			"changes the lifetime's class from one-shot to standing", "changes the lifetime's class from standing to one-shot"},
		{"Profile.Gate", 100, 0, "changes gate from 100 to 0", ""},
		{"Profile.Gate", 0, 99999, "changes gate from 0 to 99999", ""},
		{"Profile.Subs", int64(1), int64(2), "changes subs from 1 to 2", ""},
		{"Profile.MaxPayload", int64(1), int64(0), "changes max_payload from 1 to 0", ""},
		{"Profile.ConnTypes", one, two, "changes connection_types from [a] to [a, b]", "changes connection_types from [a, b] to [a]"},
		{"Profile.SourceNetworks", one, nil, "changes source_networks from [a] to nothing", "changes source_networks from nothing to [a]"},
		{"Profile.Params", enum(one), enum(two), "admits more values for p, such as b", ""},
		{"Profile.Derive", []contract.Derive{{Name: "me", Text: a}}, nil, "no longer derives {name: me, text: a}", ""},
		{"Profile.Tags", two, one, "no longer has the tag b", ""},
		{"Invariant.Severity", "error", "warning", "changes severity from error to warning", ""},
		{"Invariant.Severity", "warning", "note", "changes severity from warning to note", ""},
		{"Invariant.Topologies", nil, one, "now applies in only a", ""},
		{"Invariant.Families", []contract.Template{{Source: "a.>"}}, []contract.Template{{Source: "a.b"}}, "no longer guards a.>", ""},
		{"Invariant.Profiles", nil, one, "now checks only a", ""},
		{"Invariant.Profiles", two, one, "no longer checks b", ""},
		{"Invariant.On", two, one, "no longer guards b", ""},
		{"Invariant.Classes", two, one, "no longer checks b", ""},
		{"Invariant.Selectors", two, one, "no longer selects each b", ""},
		{"Invariant.Verbs", two, one, "no longer guards b", ""},
		{"Invariant.Protect", two, one, "no longer protects b", ""},
		{"Invariant.By", one, two, "now allows b", ""},
		{"Invariant.By", one, nil, "changes by from [a] to nothing", "now allows a"},
		{"Invariant.Owners", owners{"write": one}, owners{"write": two}, "now lists b for write", ""},
		{"Invariant.Owners", owners{"write": nil}, nil, "no longer says who may write", ""},
		{"Invariant.Within", nil, []contract.Bound{{Family: a}}, "now allows a", ""},
		{"Invariant.Pinned", []int{1, 2}, []int{1}, "no longer pins token 2", ""},
		{"Invariant.Tokens", map[int]string{3: "user"}, nil, "changes token 3 from user to nothing", ""},
		{"Invariant.Settings", config{"sealed": false}, nil, "changes sealed from false to nothing", ""},
		{"Contract.Processes", map[string][]string{"plane": {"a"}}, nil,
			"changes the profiles of the plane from [a] to nothing", "changes the profiles of the plane from nothing to [a]"},
		{"Contract.Unused", nil, map[string][]string{"plane": {"A"}},
			"changes the unused rows of the plane from nothing to [A]", "changes the unused rows of the plane from [A] to nothing"},
		{"Invariant.MinAge", 2 * time.Second, time.Second, "changes min-age from 2s to 1s", ""},
		{"Invariant.Max", time.Second, 2 * time.Second, "changes max from 1s to 2s", ""},
		{"Invariant.Bytes", 1, 2, "changes bytes from 1 to 2", ""},
		{"Invariant.Was", one, two, "now takes the waivers and baselines of b", ""},
	} {
		tested[tt.key] = true
		t.Run(tt.key, func(t *testing.T) {
			wantWeaker(t, withField(t, tt.key, tt.tight), withField(t, tt.key, tt.loose), tt.forth, tt.back)
		})
	}
	v := versionOf(t, guarded)
	for key, rank := range rankings {
		fieldOf(t, v, key)
		if rank != nil && !tested[key] {
			t.Errorf("the ranking of %s has no case", key)
		}
	}
}

func withField(t *testing.T, key string, value any) *Version {
	t.Helper()
	v := versionOf(t, guarded)
	field := fieldOf(t, v, key)
	field.SetZero()
	if value != nil {
		field.Set(reflect.ValueOf(value))
	}
	return v
}

// TestEveryFieldCanChange checks that no change of a field panics, and that a field without a ranking is not overlooked.
func TestEveryFieldCanChange(t *testing.T) {
	base := versionOf(t, guarded)
	for kind, d := range declarations(base) {
		for field := range d.Type().Fields() {
			if !field.IsExported() {
				continue
			}
			key := kind + "." + field.Name
			t.Run(key, func(t *testing.T) {
				next := versionOf(t, guarded)
				alter(fieldOf(t, next, key), 6)
				changes := len(Guards(base, next)) + len(Guards(next, base))
				_, ranked := rankings[key]
				if want := matters(field); !ranked && want != (changes > 0) {
					t.Errorf("got %d changes, want some: %t", changes, want)
				}
			})
		}
	}
}

// alter gives v another value. Lists and maps gain an element. depth ends the recursion of types that contain themselves.
func alter(v reflect.Value, depth int) {
	fresh := func(t reflect.Type) reflect.Value {
		made := reflect.New(t).Elem()
		alter(made, depth-1)
		return made
	}
	switch kind := v.Kind(); {
	case depth == 0 || !v.CanSet():
	case kind == reflect.String:
		v.SetString(v.String() + "x")
	case kind == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case kind == reflect.Interface && v.NumMethod() == 0:
		v.Set(reflect.ValueOf("x"))
	case kind == reflect.Pointer:
		v.Set(fresh(v.Type().Elem()).Addr())
	case kind == reflect.Slice:
		v.Set(reflect.Append(v, fresh(v.Type().Elem())))
	case kind == reflect.Map:
		if v.IsNil() {
			v.Set(reflect.MakeMap(v.Type()))
		}
		v.SetMapIndex(fresh(v.Type().Key()), fresh(v.Type().Elem()))
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			alter(field, depth-1)
		}
	}
}
