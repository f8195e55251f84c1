package diff

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// matters reports whether a field of a declaration can change what a contract allows.
func matters(field reflect.StructField) bool {
	return field.IsExported() && !slices.Contains([]string{"Pos", "At", "Cite", "Title", "Hint", "Listed"}, field.Name)
}

var capital = lazy.Regexp(`([a-z])([A-Z])`)

// keyOf spells a field as the files do, in most cases.
func keyOf(field reflect.StructField) string {
	return strings.ToLower(capital().ReplaceAllString(field.Name, "$1-$2"))
}

// Canonical writes a declaration without its position and comments, so that two are equal if they mean the same.
// It is "" for an empty value. It writes only the name of a grammar or record that is declared elsewhere.
func Canonical(value any) string {
	v := reflect.ValueOf(value)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return ""
	}
	switch value := value.(type) {
	case *contract.Grammar:
		return cmp.Or(value.Name, Canonical(*value))
	case *contract.Record:
		return value.Name
	case contract.Cond:
		return strings.TrimSpace(fmt.Sprintln(strings.Join(value.Path, "."), value.Kind, Canonical(value.Values)+Canonical(value.Sub)))
	case contract.Bound:
		family := value.Family.Source
		value.Family = contract.Template{}
		return strings.TrimSpace(family + " " + renderFields(reflect.ValueOf(value)))
	case time.Time:
		return value.Format(time.DateOnly)
	case fmt.Stringer:
		return value.String()
	}
	switch v.Kind() {
	case reflect.Pointer:
		return Canonical(v.Elem().Interface())
	case reflect.Slice:
		return enclose("[", renderEach(value), "]")
	case reflect.Map:
		all := renderEntries(value)
		return enclose("{", slice.Map(sorted.Keys(all), func(key string) string { return key + ": " + all[key] }), "}")
	case reflect.Struct:
		return renderFields(v)
	}
	return fmt.Sprint(value)
}

func enclose(open string, parts []string, end string) string {
	if len(parts) == 0 {
		return ""
	}
	return open + strings.Join(parts, ", ") + end
}

func renderFields(v reflect.Value) string {
	var parts []string
	for field, value := range v.Fields() {
		if !matters(field) || value.IsZero() {
			continue
		}
		if text := Canonical(value.Interface()); text != "" {
			parts = append(parts, keyOf(field)+": "+text)
		}
	}
	return enclose("{", parts, "}")
}

func renderEach(list any) (items []string) {
	for _, item := range reflect.ValueOf(list).Seq2() {
		items = append(items, Canonical(item.Interface()))
	}
	return items
}

// renderEntries gives no entry an empty text, which is left for those that are missing.
func renderEntries(m any) map[string]string {
	all := map[string]string{}
	for key, value := range reflect.ValueOf(m).Seq2() {
		name := fmt.Sprint(key)
		all[name] = cmp.Or(Canonical(contract.Readable(name, value.Interface())), "none")
	}
	return all
}

func shown(value any) string { return cmp.Or(Canonical(value), "nothing") }
