package apply

import "slices"

// TokensStay is what to know when a credential is revoked in a space that has a callout.
const TokensStay = "revoking a credential does not stop a login with a token: add a rule with refuse: true to the logins file"

// NoteCallout says which changes of a finished plan do not reach the logins of a callout.
func (p *Plan) NoteCallout() {
	if slices.ContainsFunc(p.Items, func(i Item) bool { return i.Kind == KindProfile && i.Effect != Note }) {
		p.Warn(Note, KindPolicy, p.Policy,
			"logins through the callout get changed grants only from the service's copy of the policy, and only at their next login")
	}
	if slices.ContainsFunc(p.Items, func(i Item) bool { return i.Kind == KindUser && i.Mark == Remove }) {
		p.Warn(Note, KindPolicy, p.Policy, TokensStay)
	}
}
