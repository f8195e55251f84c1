package apply

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Consent is the harm that the user has agreed to beforehand.
type Consent struct {
	Force bool     // any
	Only  []string // that of the items with these words
}

// Covers reports whether an item needs no further consent.
func (c Consent) Covers(i Item) bool {
	return !i.NeedsForce() || c.Force || i.Consent != "" && slices.Contains(c.Only, i.Consent)
}

// NameHarms gives each harm its word. That stands for what happens and its cause, and not for the figures, which change by themselves.
// Call it once the plan is complete.
func (p *Plan) NameHarms() {
	for at, item := range p.Items {
		if !item.NeedsForce() {
			continue
		}
		if item.Slip { // its cause is who leaves
			leavers := slice.Filter(p.Items, func(i Item) bool { return i.Mark == Remove && i.whole() && !i.AboutStore() })
			item.Cause = fmt.Sprint(slice.Map(leavers, func(i Item) string { return i.Name }))
		}
		_, owner := item.Owner()
		sum := sha256.Sum256(fmt.Appendln(nil, p.Policy, item.Kind, owner, item.Text, cmp.Or(item.Cause, item.Name)))
		p.Items[at].Consent = fmt.Sprintf("%s:%x", cmp.Or(owner, item.Kind), sum[:4])
	}
}

// Words returns those with which --force-only agrees to the harms among some items.
func Words(items []Item) []string {
	return sorted.Set(slice.Map(slice.Filter(items, Item.NeedsForce), func(i Item) string { return i.Consent }))
}

// firstHarm says what the first of some harms is.
func firstHarm(harms []Item) error {
	first := harms[0]
	more := len(harms) - 1
	text := first.Kind + " " + first.Name + ": " + cmp.Or(first.Measured, first.Text)
	switch {
	case first.Effect == Revokes && first.Kind == KindUser:
		text = "an adopted login would be deleted with its password"
	case first.Effect == Revokes && first.Kind == KindPolicy:
		text = "more than half of the users would be revoked"
	case first.Effect == Widens:
		alike := slice.Filter(harms, func(i Item) bool { return i.Effect == Widens })
		text = "the change widens access through " + namesOf(alike)
		more = len(harms) - len(alike)
	}
	if more > 0 {
		text += " (and " + textfmt.Count(more, "more harm") + " in the plan)"
	}
	return errors.New(text)
}

func namesOf(items []Item) string {
	return Names(slice.AppendNew(nil, slice.Map(items, func(i Item) string { return i.Name })...))
}
