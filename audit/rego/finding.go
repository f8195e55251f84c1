package rego

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// finding decodes one element of findings. It refuses unknown keys, so that a misspelt one is not silently dropped.
func (r *rule) finding(v any) (audit.RuleFinding, error) {
	f := audit.RuleFinding{Rule: r.PolicyRule, Code: r.Code, Severity: r.Severity, Principal: -1}
	object, ok := v.(map[string]any)
	if !ok {
		return f, fmt.Errorf("it must be an object, not %v", v)
	}
	texts := map[string]*string{"code": &f.Code, "entry": &f.Entry, "message": &f.Message, "row": &f.Row,
		"severity": &f.Severity, "witness": &f.Witness, "store": &f.Store, "consumer": &f.Consumer, "profile": &f.Profile}
	for _, key := range sorted.Keys(object) {
		to, known := texts[key]
		switch value := object[key].(type) {
		case string:
			if !known {
				return f, fmt.Errorf("key %q is not known; use principal, row, store, consumer or profile, and message, entry, witness, severity", key)
			}
			*to = value
		case json.Number:
			id, err := value.Int64()
			if key != "principal" || err != nil || id < 0 {
				return f, fmt.Errorf("key %q must be %s, not %s", key, wantOf(key), value)
			}
			f.Principal = int(id)
		default:
			return f, fmt.Errorf("key %q must be %s, not %v", key, wantOf(key), value)
		}
	}
	return f, r.complete(f)
}

func (r *rule) complete(f audit.RuleFinding) error {
	declarations := len(slice.Filter([]string{f.Row, f.Store, f.Consumer, f.Profile}, func(id string) bool { return id != "" }))
	switch {
	case f.Message == "":
		return fmt.Errorf("message is missing; it must say what is wrong")
	case f.Principal < 0 && declarations == 0:
		return fmt.Errorf("it needs the id of a principal, row, store, consumer or profile")
	case f.Principal >= 0 && declarations > 0 || declarations > 1:
		return fmt.Errorf("only one of principal, row, store, consumer and profile can be used")
	case f.Principal < 0 && f.Entry != "":
		return fmt.Errorf("entry %q can be used only with principal", f.Entry)
	case !slices.Contains(severities, f.Severity):
		return fmt.Errorf("severity must be one of %v, not %q", severities, f.Severity)
	case f.Code != r.Code:
		return fmt.Errorf("code must be the rule's own code, not %q", f.Code)
	}
	return nil
}

func wantOf(key string) string {
	if key == "principal" {
		return "the id of a principal"
	}
	return "a string"
}
