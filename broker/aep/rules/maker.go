package rules

import (
	"context"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// MakerExtension is the event attribute that ties a rule to the token that made it. Its value is the token's login.Grant.Mark.
const MakerExtension = "cotalctlmaker"

// Maker holds the current permissions of the token that made a rule.
type Maker interface {
	MayPublish(subject string) bool
	MaySubscribe(subject string) bool
	// HasRows asks the broker whether the login's required ledger entries are still valid.
	HasRows(context.Context) bool
}

// maker reports whether the rule's maker would still be allowed to make it. A rule without MakerExtension is always valid, and has a nil Maker.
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
