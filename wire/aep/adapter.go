package aep

// Adapter enforces a capture ceiling where events are made (AEP-0003 §9). Unlike Event.Cut it can redact, and so it may
// lower full to redacted. The zero Adapter has the ceiling metadata for every category.
type Adapter struct {
	Ceiling    Capture
	Categories map[string]Capture // other ceilings, by Event.Category; the protocol recommends {"attention": Redacted}
	Redactor   Redactor
}

// Apply returns e at its own level or at the ceiling, whichever is lower, with no more content than that level allows.
// Give it the content at Full. Digests stay as they are, so compute them before.
func (a Adapter) Apply(e *Event) *Event { return a.ApplyAnswer(e, Form{}) }

// ApplyAnswer is Apply for the answer to a form. It knows the choices, so those that were taken stay at metadata.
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
