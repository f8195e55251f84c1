package needs

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// States reports whether a contract has a row with the same text or duty as one of another version, for a profile. A row that exports has no
// profile.
func States(c *contract.Contract, profile string, row *contract.Row) bool {
	return slices.ContainsFunc(c.Rows, func(own *contract.Row) bool {
		held := profile == "" || c.Profiles[profile] != nil && own.Holds(profile)
		sameDuty := row.Duty != "" && own.Duty == row.Duty
		return held && (sameDuty || sameReach(own, row))
	})
}

func sameReach(a, b *contract.Row) bool {
	reach := func(r *contract.Row) []any {
		return []any{r.Deny, r.Account, r.Topologies, r.Each, r.When, r.Op, r.Unbound}
	}
	return alike(reach(a), reach(b))
}

// vocabulary returns the declarations that decide what the text of a row means.
func vocabulary(c *contract.Contract) []any {
	return []any{c.Symbols, c.Topologies, c.Grammars, c.Records, c.Variants, c.Kinds, c.Resources, c.Consumers, c.Settings}
}

// alike reports whether two declarations are equal apart from their positions.
func alike(a, b any) bool { return alikeValues(reflect.ValueOf(a), reflect.ValueOf(b)) }

func alikeValues(a, b reflect.Value) bool {
	switch {
	case !a.IsValid() || !b.IsValid():
		return a.IsValid() == b.IsValid()
	case a.Type() != b.Type():
		return false
	case a.Type() == reflect.TypeFor[problem.Pos]():
		return true
	case a.Type() == reflect.TypeFor[*regexp.Regexp]():
		return fmt.Sprint(a) == fmt.Sprint(b)
	}
	same := true
	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		same = alikeValues(a.Elem(), b.Elem())
	case reflect.Struct:
		for i := 0; same && i < a.NumField(); i++ {
			same = alikeValues(a.Field(i), b.Field(i))
		}
	case reflect.Slice:
		same = a.Len() == b.Len()
		for i := 0; same && i < a.Len(); i++ {
			same = alikeValues(a.Index(i), b.Index(i))
		}
	case reflect.Map:
		same = a.Len() == b.Len()
		for entries := a.MapRange(); same && entries.Next(); {
			same = alikeValues(entries.Value(), b.MapIndex(entries.Key()))
		}
	default:
		same = a.Comparable() && a.Equal(b)
	}
	return same
}
