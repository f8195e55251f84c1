package matrix

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// readCeiling reads at_most, if the profile has it.
func (pr *policyProfile) readCeiling() {
	n := pr.m.Get(contract.KeyAtMost)
	if !pr.m.Has(contract.KeyAtMost) {
		return
	}
	pr.ceiling = &contract.Ceiling{Pos: n.Pos()}
	if wantMap(n, contract.KeyAtMost, "write at_most: {} for a login that had no restrictions") {
		pr.ceiling.Access = readAccess(n)
	}
}

// applyCeiling hands the ceiling to the loaded profile, and adds a row for each of its denies.
func (pr *policyProfile) applyCeiling(c *contract.Contract) {
	if pr.ceiling == nil {
		return
	}
	if !pr.ceiling.TakesPlaceholders() {
		for _, name := range sorted.Keys(pr.params) {
			pr.params[name].at.Reject("a profile whose at_most allows only some subjects cannot have the placeholder {"+name+"}",
				"at_most is what one login had: write the value, or remove at_most")
		}
	}
	p := c.Profiles[pr.name]
	contract.SetCeiling(p, pr.ceiling)
	pr.checkTerms(p)
	pr.inheritTerms(p)
	may := pr.ceiling.Permissions()
	for g := range may.Written() {
		op := contract.Op{Kind: contract.OpSubscribe, Subject: contract.Lit(string(g.Pattern))}
		switch {
		case !g.Deny:
			continue
		case g.Dir == subject.Pub:
			op.Kind = contract.OpPublish
		case g.Queue != "":
			op.Kind = contract.OpServe
			op.Queue = contract.Lit(g.Queue)
		}
		id := pr.policy.rowID(pr.name+"-"+contract.KeyAtMost, "profile "+pr.name)
		c.Rows = append(c.Rows, &contract.Row{ID: id, Pos: pr.ceiling.Pos, Short: contract.KeyAtMost, Profiles: []string{pr.name},
			Deny: true, Op: op})
	}
	pr.warnCeiling(&may)
	pr.warnRefusedInbox(p, &may)
}

// checkTerms refuses a setting that allows more than the same term of the ceiling.
func (pr *policyProfile) checkTerms(p *contract.Profile) {
	most := pr.ceiling.Terms
	lacked := func(kind string) bool { return !slices.Contains(most.ConnectionTypes, kind) }
	exceeds := map[string]bool{
		"connection_types":  len(most.ConnectionTypes) > 0 && slices.ContainsFunc(p.ConnTypes, lacked),
		"source_networks":   len(most.SourceNetworks) > 0 && !contract.NetworksWithin(p.SourceNetworks, most.SourceNetworks),
		"max_payload":       most.MaxPayload != nil && p.MaxPayload > *most.MaxPayload,
		"max_subscriptions": most.MaxSubscriptions != nil && p.Subs > *most.MaxSubscriptions,
		"expires":           most.Lifetime > 0 && !contract.Renews(p.Lifetime.Default, most.Lifetime),
	}
	for _, key := range sorted.Keys(exceeds) {
		if exceeds[key] && pr.m.Has(key) {
			pr.m.Get(key).Reject(key+" allows more than at_most", "remove it; to give the login more than it had, edit at_most too")
		}
	}
}

// inheritTerms takes the settings that the profile does not state from the ceiling.
func (pr *policyProfile) inheritTerms(p *contract.Profile) {
	most := pr.ceiling.Terms
	if len(p.ConnTypes) == 0 {
		p.ConnTypes = most.ConnectionTypes
	}
	if len(p.SourceNetworks) == 0 {
		p.SourceNetworks = most.SourceNetworks
	}
	if most.MaxPayload != nil {
		p.MaxPayload = cmp.Or(p.MaxPayload, *most.MaxPayload)
	}
	if most.MaxSubscriptions != nil {
		p.Subs = cmp.Or(p.Subs, *most.MaxSubscriptions)
	}
	if most.Lifetime > 0 && !pr.m.Has("expires") {
		p.Lifetime.Default = min(p.Lifetime.Default, most.Lifetime)
		p.Lifetime.Max = min(p.Lifetime.Max, most.Lifetime)
	}
}

// warnCeiling warns of use, and of each subject of which the ceiling leaves nothing.
func (pr *policyProfile) warnCeiling(may *subject.Permissions) {
	if pr.m.Has(contract.KeyUse) {
		pr.warn(phrase{at: pr.m.Get(contract.KeyUse), text: contract.KeyUse},
			"%s grants whole stores and subject families, which is not least privilege",
			"cotalctl learn without --coarse replaces it by finer lines")
	}
	idle := func(s phrase) bool {
		dir := subject.Sub
		if key := s.at.Name(); key == "publish" || key == "request" {
			dir = subject.Pub
		}
		_, some := may.MaySome(dir, s.reach)
		return !some
	}
	for _, s := range slice.Filter(pr.subjects, idle) {
		pr.warn(s, "at_most refuses %q, so this line grants nothing", "to give the login more than it had, edit at_most too")
	}
}

// warnRefusedInbox warns if the profile waits for answers on an inbox that the ceiling refuses.
func (pr *policyProfile) warnRefusedInbox(p *contract.Profile, may *subject.Permissions) {
	asks := len(pr.requests)+len(pr.domains) > 0
	hearsElsewhere := pr.m.Has("rows") || pr.m.Has(contract.KeyUse)
	if _, hears := may.MaySome(subject.Sub, subject.Pattern(p.Inbox.Source+".>")); asks && !hears && !hearsElsewhere {
		pr.warn(phrase{at: pr.m.Get(contract.KeyAtMost), text: p.Inbox.Source}, "at_most refuses its inbox %s, so no answer comes there",
			"write inbox: shared, or the prefix that its program uses")
	}
}

// usesMQTT reports whether the profile's connection types, or else those of its ceiling, include MQTT.
func (pr *policyProfile) usesMQTT() bool {
	types := slice.Map(pr.m.Get("connection_types").OneOrMore(), textOf)
	if len(types) == 0 && pr.ceiling != nil {
		types = pr.ceiling.ConnectionTypes
	}
	return slices.ContainsFunc(types, func(kind string) bool { return strings.HasPrefix(strings.ToUpper(kind), contract.ViaMQTT) })
}
