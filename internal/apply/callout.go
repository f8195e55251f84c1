package apply

import "slices"

// TokensStay is the warning for revoking a credential in a space that has a callout.
const TokensStay = "revoking a credential does not stop a login with a token: add a rule with refuse: true to the logins file"

// NoteCallout adds notes about changes that do not affect logins through the callout. Call it once the plan is complete.
func (p *Plan) NoteCallout() {
	if slices.ContainsFunc(p.Items, func(i Item) bool { return i.Kind == KindProfile && i.Effect != Note }) {
		p.Warn(Note, KindPolicy, p.Policy,
			"logins through the callout get changed grants only from the service's copy of the policy, and only at their next login")
	}
	if slices.ContainsFunc(p.Items, func(i Item) bool { return i.Kind == KindUser && i.Mark == Remove }) {
		p.Warn(Note, KindPolicy, p.Policy, TokensStay)
	}
}
