package aep

// Cut returns the event as a reader with this ceiling may see it: e itself if it is not above the ceiling.
func (e *Event) Cut(ceiling Capture) *Event {
	if e.Capture <= ceiling {
		return e
	}
	cut := *e
	cut.Capture, cut.Data = min(ceiling, Metadata), nil
	lowered, _ := New(cut)
	return lowered
}
