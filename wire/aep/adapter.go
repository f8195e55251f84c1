package aep

import (
	"crypto/sha256"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// Adapter enforces a ceiling, the highest capture level allowed, where events are made (AEP-0003 §9). Unlike Event.Cut it can redact, so it may
// lower full to redacted. The zero Adapter limits every category to the level metadata.
type Adapter struct {
	Ceiling    Capture
	Categories map[string]Capture // other ceilings, by Event.Category; the protocol recommends {"attention": Redacted}
	Redactor   Redactor
}

// Apply returns e at its own level or at the ceiling, whichever is lower, with no more content than that level allows. Pass an event at the
// level Full. Digests are not changed, so compute them first.
func (a Adapter) Apply(e *Event) *Event { return a.ApplyAnswer(e, Form{}) }

// ApplyAnswer is Apply for the answer to a form. Because the form's choices are known, the selected ones are kept even at the level
// metadata.
func (a Adapter) ApplyAnswer(e *Event, form Form) *Event {
	ceiling, ok := a.Categories[e.Category()]
	if !ok {
		ceiling = a.Ceiling
	}
	if level := min(ceiling, e.Capture); level < Full {
		return gate{e, level, a.Redactor, form}.apply()
	}
	return e
}

var plainIdentifier = lazy.Regexp(`^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$`)

// Identifier returns name unchanged if it is empty, or fits the grammar of AEP-0003 §9 item 6 and has at most 128 bytes. Any other name
// could leak content, and is replaced by "h-" and its hash.
func Identifier(name string) string {
	if name == "" || plainIdentifier().MatchString(name) {
		return name
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%d:%s", len(name), name))
	return fmt.Sprintf("h-%x", sum[:16])
}
