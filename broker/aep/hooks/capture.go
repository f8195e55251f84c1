package hooks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// The limits of content in an event, in bytes.
const (
	maxText  = 4 << 10  // free text; longer text is truncated
	maxValue = 64 << 10 // arguments or a result; a larger value is omitted
	// MaxCommand is the longest command that is shown whole.
	MaxCommand = 64 << 10
)

var categories = []string{"attention", "control", "delegation", "progress", "run", "session", "tool"}

// Ceilings holds the highest capture level for each category of event. The key "" stands for all other categories.
// The zero value allows redacted for the categories attention and control, and metadata for the rest.
type Ceilings map[string]aep.Capture

// ParseCeilings reads a list of LEVEL and CATEGORY=LEVEL.
func ParseCeilings(list []string) (Ceilings, error) {
	c := Ceilings{}
	for _, item := range list {
		category, name, found := strings.Cut(item, "=")
		if !found {
			category, name = "", item
		} else if !slices.Contains(categories, category) {
			return nil, fmt.Errorf("category %q must be one of %s", category, strings.Join(categories, ", "))
		}
		level, err := aep.ParseCapture(name)
		if err != nil {
			return nil, fmt.Errorf("level %q %w", name, err)
		}
		c[category] = level
	}
	return c, nil
}

// of returns the ceiling of a category. For attention and control it is at most redacted: a request stored at full would reach a reader at
// redacted without its command.
func (c Ceilings) of(category string) aep.Capture {
	level, named := c[category]
	switch {
	case category != "attention" && category != "control":
		if !named {
			return c[""]
		}
		return level
	case named:
		return min(level, aep.Redacted)
	}
	return aep.Redacted
}

// capture fills in the content of one event, as far as the event's capture level allows.
type capture struct {
	level    aep.Capture
	redactor aep.Redactor
}

// text returns s in full, redacted or empty, depending on the capture level. It redacts before truncating, so no part of a secret survives.
func (c capture) text(s text) string {
	switch c.level {
	case aep.Full:
		return clip(string(s), maxText)
	case aep.Redacted:
		return clip(c.redactor.Text(string(s)), maxText)
	}
	return ""
}

// value adds a tool's arguments or result to data: the digest of the original, and the form that the level allows.
func (c capture) value(data object, name string, v jsontext.Value, kinds string) object {
	data[name+"_digest"] = digest(v)
	if c.level < aep.Redacted || len(v) > maxValue || !strings.ContainsRune(kinds, rune(v.Kind())) {
		return data
	}
	if c.level == aep.Full {
		data[name] = v
	} else if redacted, err := c.redactor.JSON(v); err == nil {
		data[name+"_redacted"] = jsontext.Value(redacted)
	}
	return data
}

// clip shortens s to limit. It returns a copy, so that the result does not keep the long string in memory.
func clip(s string, limit int) string { return strings.Clone(textfmt.Cut(s, limit)) }

// encode leaves out the members that are nil or "".
func encode(data object) ([]byte, error) {
	return json.Marshal(prune(data), json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
}

func prune(data object) object {
	kept := object{}
	for name, value := range data {
		if inner, ok := value.(object); ok {
			kept[name] = prune(inner)
		} else if value != nil && value != "" {
			kept[name] = value
		}
	}
	return kept
}

// prompt returns the request's text or, if the level forbids that, the synthetic prompt of AEP-0003 §9 item 2.
func (c capture) prompt(message text, agent Agent, kind, subject string) string {
	return cmp.Or(c.text(message), fmt.Sprintf("%s requests %s: %s", agent, kind, subject))
}
