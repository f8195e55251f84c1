package rules

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// MakerExtension ties a rule to the token that made it. Its value is the token's mark.
const MakerExtension = "cotalctlmaker"

// Maker is what the logins file in force gives a token.
type Maker interface {
	MayPublish(subject string) bool
	MaySubscribe(subject string) bool
	// HasRows reports whether the rows that the login requires hold now. It asks the broker.
	HasRows(context.Context) bool
}

// maker reports whether a rule's maker could still make it. A rule without a mark stands by itself, and has no Maker.
func (b *Book) maker(r Rule) (m Maker, stands bool) {
	mark, marked := r.Extensions[MakerExtension].(string)
	if !marked {
		return nil, true
	}
	if m = b.c.Maker(mark); m == nil {
		return nil, false
	}
	may := func(may func(string) bool, typ, by string) bool {
		subject, err := b.c.Log.Space().Subject(&aep.Event{Type: typ, Session: r.Session, Capture: aep.Redacted}, r.Owner, by)
		return err == nil && may(subject)
	}
	return m, may(m.MayPublish, Add, r.By) && may(m.MayPublish, "control.attention.respond", r.By) &&
		may(m.MaySubscribe, "attention.requested", r.Owner)
}
