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
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// assessStores finds what the change does to messages. A new space has none.
func (p *spacePlanner) assessStores() error {
	change := p.versions
	if !p.space.Provisioned() || !change.Edited && p.plan.Pending() == 0 {
		p.refuseCrowded(nil)
		return nil
	}
	if !change.Edited {
		same, err := assess.NewVersion(p.space.Contract, p.space.Topology, p.space.Name, p.space.Info.Replicas)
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
			target.ObserveConsumers(p.space.Env.Context, store, p.space.session)
		}
		store.Asked = p.statedLimits(change.Next.Shape.Declares(store.Stream))
		consumers[store.Store] = slice.Map(store.Consumers, func(c assess.Consumer) *jsplan.ConsumerInfo { return c.ConsumerInfo })
	}
	p.refuseCrowded(consumers)
	change.Revertible = p.space.ManagedByApply()
	err := target.Assess(p.space.Env.Context, p.assessed, change, p.space.session)
	if p.space.ManagedByApply() {
		p.leaveHarmToApply()
	}
	return err
}

func (p *spacePlanner) refuseCrowded(consumers map[*jsplan.Store][]*jsplan.ConsumerInfo) {
	if p.space.Request.CutFrom != "" { // see cutRefusals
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
	limited := record.Limited(p.space.Contract, p.space.Info).Resources[declared.ID]
	for key, value := range map[string]int64{"max_age": int64(p.space.Request.Limits.MaxAge), "max_bytes": p.space.Request.Limits.MaxBytes} {
		if record.Adjustable(limited) && value != 0 && limited.Config[key] == value {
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
	stored, err := record.StoredVersion(p.space.Recorded)
	if err == nil && p.space.Version != "" && p.space.Version != stored {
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
	for _, g := range needs.Groups(needs.Of(p.space.Contract, p.space.Name), needs.Harms) {
		p.assessed.Warn(apply.Note, apply.KindContract, p.space.Contract.Name, g[0].Profile+" "+g.String())
	}
}

// checkLifecycles reports the durables that could be provisioned for no holder.
func (p *spacePlanner) checkLifecycles() {
	for _, l := range p.space.Contract.Lifecycles {
		for _, d := range l.Durables {
			if flaw := provision.HolderFlaw(p.space.Contract, p.space.Contract.Consumers[d.Consumer]); flaw != "" {
				p.assessed.Warn(apply.Note, apply.KindContract, p.space.Contract.Name,
					"provision "+l.Name+" will fail for consumer "+d.Consumer+": the server does not accept "+flaw)
			}
		}
	}
}

// auditInvariants reports the invariants that the contract breaks. The space works all the same, as far as nobody needs such a credential.
func (p *spacePlanner) auditInvariants() {
	if len(p.space.Contract.Invariants) == 0 {
		return
	}
	warn := func(text string) { p.assessed.Warn(apply.Note, apply.KindContract, p.space.Contract.Name, text) }
	report, err := audit.Contract(audit.Config{Contract: p.space.Contract, Topology: p.space.Topology.Name, Space: p.space.Name, Now: p.space.Env.Now(), NoDeputies: true})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		warn("not all of it compiles, so mint may fail: " + first)
	}
	own := slice.Group(p.space.Contract.Invariants, func(inv *contract.Invariant) string { return inv.Code })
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
	issued, err := p.space.Dir.Issued(p.space.Name, p.space.Env.Now())
	if err == nil {
		issued, err = minted.StillValid(p.space.Dir, p.space.Name, issued)
	}
	byProfile := slice.Group(issued, func(i keydir.Issued) string { return i.Profile })
	old := p.versions.Old.Contract
	versions := &memo[string, *assess.Version]{}
	for _, profile := range edited {
		stale := slice.Filter(byProfile[profile], func(i keydir.Issued) bool {
			follows := slices.ContainsFunc(p.space.Info.Scoped, func(k keydir.ScopedKey) bool { return k.Key == i.Issuer })
			was, unread := versions.get(i.Contract, func() (*assess.Version, error) { return p.mintedUnder(i.Contract) })
			return !follows && (unread != nil || p.mintsOtherwise(was, i))
		})
		if len(stale) == 0 || p.space.Contract.Profiles[profile] == nil {
			continue
		}
		names := sorted.Set(slice.Map(stale, func(i keydir.Issued) string { return minted.PrintedName(old, i) }))
		p.assessed.Reissue = append(p.assessed.Reissue, apply.Reissue{Profile: profile, Credentials: len(stale),
			Reason: "a credential keeps what it was minted with, so mint again for " + apply.Names(names)})
	}
	return err
}

// mintedUnder loads the version in the record of a credential. That of an earlier release has none.
func (p *spacePlanner) mintedUnder(version string) (*assess.Version, error) {
	inForce, _ := record.StoredVersion(p.space.Recorded) // readVersions has read it
	if version == "" || version == inForce {
		return p.versions.Old, nil
	}
	was, placed, err := record.Choice{}.Load(record.AtEarlierVersion(p.space.Recorded, version))
	if err != nil {
		return nil, err
	}
	return assess.NewVersion(was, placed, p.space.Name, p.space.Recorded.Replicas)
}

func (p *spacePlanner) mintsOtherwise(was *assess.Version, i keydir.Issued) bool {
	sameTerms := maps.Equal(was.Terms(i.Profile), p.versions.Next.Terms(i.Profile))
	return !sameTerms || minted.LostBy(was.Contract, p.space.Contract, p.space.Recorded, i) != "" || minted.LostBy(p.space.Contract, was.Contract, p.space.Recorded, i) != ""
}

// noteScopedUsers names the live subscriptions that end. Only the users of a scoped key follow a contract at once.
func (p *spacePlanner) noteScopedUsers() error {
	for _, acc := range slice.Filter(p.accounts.Accounts, func(acc AccountState) bool { return acc.Stored != nil }) {
		scopes := map[string]jwtplan.Rescoped{}
		for _, k := range p.accounts.PartsOf(acc.Name).Scoped {
			next, err := p.space.ScopeOf(k)
			if err != nil {
				return err
			}
			scopes[k.Key] = jwtplan.Rescoped{Profile: k.Profile, Had: jwtplan.ScopeIn(acc.Stored.Claims, k.Key), Has: next}
		}
		clients, unseen := jwtplan.Subscribers(p.space.Env.Context, p.space.Servers.Set.Links(), acc.Stored.Claims, scopes, nil)
		p.assessed.Add(assess.Subscriptions(p.space.AccountLabel(acc.Name), clients, unseen)...)
	}
	return nil
}
