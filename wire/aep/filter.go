package aep

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxFilter is the length of the longest filter, in bytes.
const MaxFilter = 64 << 10

// Filter selects events by the dialect attr-match (AEP-0003 §6). The zero Filter matches every event.
type Filter struct {
	predicates []predicate
}

// predicate has the values that one attribute may have.
type predicate struct {
	name     string
	text     int // the index of name in textNames, or -1
	values   map[any]bool
	prefixes map[string]bool // the prefixes of the type patterns, each including its final dot
	longest  int             // length of the longest prefix
}

// ParseFilter parses a filter. It refuses anything outside the grammar, so that a typo never widens a subscription.
func ParseFilter(text []byte) (Filter, error) {
	if len(text) > MaxFilter {
		return Filter{}, fmt.Errorf("the filter has more than %d bytes", MaxFilter)
	}
	var f Filter
	var fault error
	err := walk(text, '{', func(name []byte, value jsontext.Value) bool {
		p := predicate{name: string(name), text: slices.Index(textNames[:], string(name)), values: map[any]bool{}}
		if err := p.read(value); err != nil {
			fault = fmt.Errorf("filter key %s %w", brief(p.name), err)
		}
		f.predicates = append(f.predicates, p)
		return fault == nil
	})
	if err != nil {
		fault = fmt.Errorf("filter: %w", err)
	}
	if fault != nil {
		return Filter{}, fault
	}
	return f, nil
}

func (p *predicate) read(value jsontext.Value) error {
	switch {
	case slices.Contains([]string{"aep", "time", "seq", "traceparent", "data"}, p.name):
		return errors.New("is not filterable")
	case !isExtensionName(p.name):
		return errors.New("is not an attribute name, which has 1 to 20 characters from a-z and 0-9")
	case p.name == "severity" && value.Kind() == '{':
		return p.readBounds(value)
	case value.Kind() != '[':
		return p.add(value)
	}
	for element := range elements(value) {
		if err := p.add(element); err != nil {
			return err
		}
	}
	if len(p.values)+len(p.prefixes) == 0 {
		return errors.New("has an empty array")
	}
	return nil
}

func (p *predicate) add(value jsontext.Value) error {
	v, ok := scalar(value)
	text, _ := v.(string)
	switch {
	case !ok:
		return errors.New(notScalar + ", or an array of them")
	case p.name != "type" && strings.HasSuffix(text, "*"):
		return errors.New("has a pattern, which only type may have")
	case p.name != "type" || !strings.Contains(text, "*"):
		p.values[v] = true
	case len(text) < 3 || !strings.HasSuffix(text, ".*") || strings.Count(text, "*") > 1:
		return errors.New(`has a '*' that does not end a pattern such as "attention.*"`)
	default:
		if p.prefixes == nil {
			p.prefixes = map[string]bool{}
		}
		p.prefixes[text[:len(text)-1]] = true
		p.longest = max(p.longest, len(text)-1)
	}
	return nil
}

// readBounds turns {gte, lte} into the severities between them.
func (p *predicate) readBounds(object jsontext.Value) error {
	low, high, ok := Debug, Critical, false
	for name, value := range members(object) {
		bound := map[string]*Severity{"gte": &low, "lte": &high}[name]
		if ok = bound != nil && value.Kind() == '"' && bound.UnmarshalText(unquote(value)) == nil; !ok {
			break
		}
	}
	if !ok {
		return errors.New("must have gte, lte or both, each with one of " + strings.Join(severities, ", "))
	}
	for s := low; s <= high; s++ {
		p.values[s.String()] = true
	}
	return nil
}

// Match reports whether every predicate holds for e.
func (f Filter) Match(e *Event) bool {
	for i := range f.predicates {
		if !f.predicates[i].match(e) {
			return false
		}
	}
	return true
}

func (p *predicate) match(e *Event) bool {
	if p.text >= 0 {
		text := *e.texts()[p.text]
		for i := range min(len(text), p.longest) {
			if text[i] == '.' && p.prefixes[text[:i+1]] {
				return true
			}
		}
		return text != "" && p.values[text]
	}
	switch p.name {
	case "epoch":
		return p.values[e.Epoch]
	case "severity":
		return p.values[e.Severity.String()]
	case "capture":
		return p.values[e.Capture.String()]
	}
	return p.values[e.Extensions[p.name]]
}

// Sessions returns, sorted, the only sessions whose events can match. It reports false if the filter has no key session.
func (f Filter) Sessions() (sessions []string, confined bool) {
	i := slices.IndexFunc(f.predicates, func(p predicate) bool { return p.name == "session" })
	if i < 0 {
		return nil, false
	}
	for value := range f.predicates[i].values {
		if session, _ := value.(string); session != "" {
			sessions = append(sessions, session)
		}
	}
	slices.Sort(sessions)
	return sessions, true
}
