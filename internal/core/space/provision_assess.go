package space

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// assessStores finds what the change does to messages. A new space has none.
func (p *spacePlanner) assessStores() error {
	change := p.versions
	if !p.provisioned() || !change.Edited && p.plan.Pending() == 0 {
		p.refuseCrowded(nil)
		return nil
	}
	if !change.Edited {
		same, err := assess.NewVersion(p.contract, p.topology, p.name, p.info.Replicas)
		if err != nil {
			return err
		}
		change = assess.Change{Old: same, Next: same}
	}
	change.Snapshot = assess.Snapshot{Stores: target.StoresOf(p.plan, change.Next.Shape), Listed: p.plan.Listed}
	declared := sorted.Values(change.Old.Places())
	consumers := map[*jsplan.Store][]*jsplan.ConsumerInfo{}
	for _, store := range change.Stores {
		known := slices.Contains(declared, store.Place)
		adopted := !known && store.Actual != nil && store.Declared != nil
		if adopted {
			store.Ownership = jsplan.Adopted
		}
		if adopted || known && change.Edited || store.Changing() {
			target.ObserveConsumers(p.env.Context, store, p.session)
		}
		store.Asked = p.statedLimits(change.Next.Shape.Declares(store.Stream))
		consumers[store.Store] = slice.Map(store.Consumers, func(c assess.Consumer) *jsplan.ConsumerInfo { return c.ConsumerInfo })
	}
	p.refuseCrowded(consumers)
	change.Revertible = p.applied()
	err := target.Assess(p.env.Context, p.assessed, change, p.session)
	if p.applied() {
		p.leaveHarmToApply()
	}
	return err
}

func (p *spacePlanner) refuseCrowded(consumers map[*jsplan.Store][]*jsplan.ConsumerInfo) {
	if p.req.CutFrom != "" { // see cutRefusals
		return
	}
	existing := func(s *jsplan.Store) []*jsplan.ConsumerInfo { return consumers[s] }
	provision.RefuseCrowded(p.plan, existing, func(*jsplan.ConsumerInfo) string { return "keep that name, or delete that consumer first" })
}

// statedLimits returns the settings of a stream that this run states with --max-age and --max-bytes. declared may be nil.
func (p *spacePlanner) statedLimits(declared *resources.Stream) (keys []string) {
	if declared == nil {
		return nil
	}
	limited := Limited(p.contract, p.info).Resources[declared.ID]
	for key, value := range map[string]int64{"max_age": int64(p.req.Limits.MaxAge), "max_bytes": p.req.Limits.MaxBytes} {
		if adjustable(limited) && value != 0 && limited.Config[key] == value {
			keys = append(keys, key)
		}
	}
	return sorted.Set(keys)
}

// leaveHarmToApply refuses the harmful steps in a space that apply manages.
func (p *spacePlanner) leaveHarmToApply() {
	for at, harm := range p.assessed.Items {
		for i, a := range p.plan.Actions {
			if _, name := apply.StoreName(a.Name); harm.NeedsForce() && a.Action == provision.Update && name == harm.Name {
				p.plan.Actions[i].Action = provision.Refuse
				p.plan.Actions[i].Reason = harm.Text + ": make this change with cotalctl apply"
				p.assessed.Items[at].Effect = apply.Note
			}
		}
	}
}

// assessGrants finds what a new version of the contract does to its users.
func (p *spacePlanner) assessGrants() error {
	stored, err := p.recorded.version()
	if err == nil && p.version != "" && p.version != stored {
		p.auditInvariants()
		p.checkLifecycles()
		p.noteNeeds()
	}
	rows := p.versions.Rows()
	if err != nil || len(rows) == 0 {
		return err
	}
	p.assessed.Add(rows...)
	return cmp.Or(p.noteReissues(sorted.Set(slice.Map(rows, func(i apply.Item) string { return i.Name }))), p.noteScopedUsers())
}

// noteNeeds reports the required grants that a copy of a built-in contract lacks.
func (p *spacePlanner) noteNeeds() {
	for _, g := range needs.Groups(needs.Of(p.contract, p.name), needs.Harms) {
		p.assessed.Warn(apply.Note, apply.KindContract, p.contract.Name, g[0].Profile+" "+g.String())
	}
}

// checkLifecycles reports the durables that could be provisioned for no holder.
func (p *spacePlanner) checkLifecycles() {
	for _, l := range p.contract.Lifecycles {
		for _, d := range l.Durables {
			if flaw := provision.HolderFlaw(p.contract, p.contract.Consumers[d.Consumer]); flaw != "" {
				p.assessed.Warn(apply.Note, apply.KindContract, p.contract.Name,
					"provision "+l.Name+" will fail for consumer "+d.Consumer+": the server does not accept "+flaw)
			}
		}
	}
}

// auditInvariants reports the invariants that the contract breaks. The space works all the same, as far as nobody needs such a credential.
func (p *spacePlanner) auditInvariants() {
	if len(p.contract.Invariants) == 0 {
		return
	}
	warn := func(text string) { p.assessed.Warn(apply.Note, apply.KindContract, p.contract.Name, text) }
	report, err := audit.Contract(audit.Config{Contract: p.contract, Topology: p.topology.Name, Space: p.name, Now: p.env.Now(), NoDeputies: true})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		warn("not all of it compiles, so mint may fail: " + first)
	}
	own := slice.Group(p.contract.Invariants, func(inv *contract.Invariant) string { return inv.Code })
	breaks := func(f audit.Finding) bool { return f.Severity == audit.Error && f.Counts() && own[f.Code] != nil }
	broken := slice.Filter(cmp.Or(report, &audit.Report{}).Findings, breaks)
	for _, found := range sorted.Values(slice.Group(broken, func(f audit.Finding) string { return f.Subject })) {
		codes := slice.AppendNew(nil, slice.Map(found, func(f audit.Finding) string { return f.Code })...)
		text := fmt.Sprintf("%s breaks invariant %s: %s", found[0].Subject, apply.Names(codes), found[0].Message)
		if len(found[0].Rows) > 0 {
			text += "; mint refuses a credential with row " + apply.Names(found[0].Rows)
		}
		warn(text)
	}
}

// noteReissues counts the credentials of edited profiles that the new version would mint differently.
func (p *spacePlanner) noteReissues(edited []string) error {
	issued, err := p.dir.Issued(p.name, p.env.Now())
	if err == nil {
		issued, err = stillValid(p.dir, p.name, issued)
	}
	byProfile := slice.Group(issued, func(i keydir.Issued) string { return i.Profile })
	old := p.versions.Old.Contract
	versions := &memo[string, *assess.Version]{}
	for _, profile := range edited {
		stale := slice.Filter(byProfile[profile], func(i keydir.Issued) bool {
			follows := slices.ContainsFunc(p.info.Scoped, func(k keydir.ScopedKey) bool { return k.Key == i.Issuer })
			was, unread := versions.get(i.Contract, func() (*assess.Version, error) { return p.mintedUnder(i.Contract) })
			return !follows && (unread != nil || p.mintsOtherwise(was, i))
		})
		if len(stale) == 0 || p.contract.Profiles[profile] == nil {
			continue
		}
		names := sorted.Set(slice.Map(stale, func(i keydir.Issued) string { return printedName(old, i) }))
		p.assessed.Reissue = append(p.assessed.Reissue, apply.Reissue{Profile: profile, Credentials: len(stale),
			Reason: "a credential keeps what it was minted with, so mint again for " + apply.Names(names)})
	}
	return err
}

// mintedUnder loads the version in the record of a credential. That of an earlier release has none.
func (p *spacePlanner) mintedUnder(version string) (*assess.Version, error) {
	inForce, _ := p.recorded.version() // readVersions has read it
	if version == "" || version == inForce {
		return p.versions.Old, nil
	}
	was, placed, err := Choice{}.Load(p.recorded.earlier(version))
	if err != nil {
		return nil, err
	}
	return assess.NewVersion(was, placed, p.name, p.recorded.Replicas)
}

func (p *spacePlanner) mintsOtherwise(was *assess.Version, i keydir.Issued) bool {
	sameTerms := maps.Equal(was.Terms(i.Profile), p.versions.Next.Terms(i.Profile))
	return !sameTerms || lostBy(was.Contract, p.contract, p.recorded, i) != "" || lostBy(p.contract, was.Contract, p.recorded, i) != ""
}

// noteScopedUsers names the live subscriptions that end. Only the users of a scoped key follow a contract at once.
func (p *spacePlanner) noteScopedUsers() error {
	for _, acc := range slice.Filter(p.accounts.accounts, func(acc accountState) bool { return acc.had != nil }) {
		scopes := map[string]jwtplan.Rescoped{}
		for _, k := range p.accounts.partsOf(acc.name).scoped {
			next, err := p.scopeOf(k)
			if err != nil {
				return err
			}
			scopes[k.Key] = jwtplan.Rescoped{Profile: k.Profile, Had: jwtplan.ScopeIn(acc.had.Claims, k.Key), Has: next}
		}
		clients, unseen := jwtplan.Subscribers(p.env.Context, p.servers.set.Links(), acc.had.Claims, scopes, nil)
		p.assessed.Add(assess.Subscriptions(p.accountLabel(acc.name), clients, unseen)...)
	}
	return nil
}
