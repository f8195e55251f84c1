package diff

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// OutlineSchema names the JSON form of an [Outline].
const OutlineSchema = "cotalctl/diff-outline/v1"

// What happened to an [Item].
const (
	removed = "removed"
	added   = "added"
	rekeyed = "rekeyed"
	changed = "changed"
)

// Outline says how the declarations of two contracts differ. It does not compare access.
type Outline struct {
	Schema string `json:"schema"`
	Before string `json:"before"`
	After  string `json:"after"`
	Items  []Item `json:"items"`
}

// Item is a rail, store, consumer or profile that differs. Before and After list the templates found only in that version.
type Item struct {
	Kind   string   `json:"kind"`
	Name   string   `json:"name"`
	Change string   `json:"change"`
	Before []string `json:"before"`
	After  []string `json:"after"`
}

// Contract returns the only contract or policy of a version that was read completely.
func (s *Side) Contract() (*contract.Contract, error) {
	if len(s.Unknown) > 0 {
		return nil, errors.New(s.hide(strings.Join(s.Unknown, "; ")))
	}
	if len(s.contracts) != 1 {
		return nil, fmt.Errorf("an outline needs one contract or policy, but %d were found", len(s.contracts))
	}
	return s.contracts[0], nil
}

// OutlineOf compares the declarations of two contracts.
func OutlineOf(old, next *contract.Contract) *Outline {
	o := &Outline{Schema: OutlineSchema, Before: old.Name, After: next.Name, Items: []Item{}}
	a, b := layoutOf(old), layoutOf(next)
	for _, kind := range outlineKinds {
		for _, name := range keysOf(a[kind], b[kind]) {
			was, existed := a[kind][name]
			is, exists := b[kind][name]
			item := Item{Kind: kind, Name: problem.Redact(name), Change: changed, Before: ownForms(was, is), After: ownForms(is, was)}
			switch {
			case !exists:
				item.Change = removed
			case !existed:
				item.Change = added
			case slices.Equal(was, is), kind == kindBucket && min(len(was), len(is)) == 0: // in one version, no row names the bucket's keys
				continue
			case len(item.Before) > 0 && len(item.After) > 0 && !slices.Equal(keyings(item.Before), keyings(item.After)):
				item.Change = rekeyed
			}
			o.Items = append(o.Items, item)
		}
	}
	return o
}

// ownForms returns the forms that others lacks, without secrets.
func ownForms(forms, others []string) []string {
	out := []string{}
	for _, form := range forms {
		if _, found := slices.BinarySearch(others, form); !found {
			out = append(out, problem.Redact(form))
		}
	}
	return out
}

var variablePart = lazy.Regexp(`\{[^}]*\}|\*`)

// keyings returns the variable parts (placeholders and "*") of each form, joined into one string, without duplicates.
func keyings(forms []string) (out []string) {
	for _, form := range forms {
		out = append(out, strings.Join(variablePart().FindAllString(form, -1), ""))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
