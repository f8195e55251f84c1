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

// assessor finds what provision space does to messages and to users.
type assessor struct {
	space    *Space
	versions assess.Change // the replaced contract and the new one, without a snapshot of the servers; zero if the contract stays
	assessed *apply.Plan   // collects the findings
}

// assessStores finds what the change does to messages. A new space has none.
func (a assessor) assessStores(plan *provision.Plan) error {
	change := a.versions
	if !a.space.Provisioned() || !change.Edited && plan.Pending() == 0 {
		a.refuseCrowded(plan, nil)
		return nil
	}
	if !change.Edited {
		same, err := assess.NewVersion(a.space.Contract, a.space.Topology, a.space.Name, a.space.Info.Replicas)
		if err != nil {
			return err
		}
		change = assess.Change{Old: same, Next: same}
	}
	change.Snapshot = assess.Snapshot{Stores: target.StoresOf(plan, change.Next.Shape), Listed: plan.Listed}
	declared := sorted.Values(change.Old.Places())
	consumers := map[*jsplan.Store][]*jsplan.ConsumerInfo{}
	for _, store := range change.Stores {
		known := slices.Contains(declared, store.Place)
		adopted := !known && store.Actual != nil && store.Declared != nil
		if adopted {
			store.Ownership = jsplan.Adopted
		}
		if adopted || known && change.Edited || store.Changing() {
			target.ObserveConsumers(a.space.Env.Context, store, a.space.session)
		}
		store.Asked = a.statedLimits(change.Next.Shape.Declares(store.Stream))
		consumers[store.Store] = slice.Map(store.Consumers, func(c assess.Consumer) *jsplan.ConsumerInfo { return c.ConsumerInfo })
	}
	a.refuseCrowded(plan, consumers)
	change.Revertible = a.space.ManagedByApply()
	err := target.Assess(a.space.Env.Context, a.assessed, change, a.space.session)
	if a.space.ManagedByApply() {
		a.leaveHarmToApply(plan)
	}
	return err
}

func (a assessor) refuseCrowded(plan *provision.Plan, consumers map[*jsplan.Store][]*jsplan.ConsumerInfo) {
	if a.space.Request.CutFrom != "" { // see cutRefusals
		return
	}
	existing := func(s *jsplan.Store) []*jsplan.ConsumerInfo { return consumers[s] }
	provision.RefuseCrowded(plan, existing, func(*jsplan.ConsumerInfo) string { return "keep that name, or delete that consumer first" })
}

// statedLimits returns the settings of a stream that this run states with --max-age and --max-bytes. declared may be nil.
func (a assessor) statedLimits(declared *resources.Stream) (keys []string) {
	if declared == nil {
		return nil
	}
	limited := record.Limited(a.space.Contract, a.space.Info).Resources[declared.ID]
	for key, value := range map[string]int64{"max_age": int64(a.space.Request.Limits.MaxAge), "max_bytes": a.space.Request.Limits.MaxBytes} {
		if record.Adjustable(limited) && value != 0 && limited.Config[key] == value {
			keys = append(keys, key)
		}
	}
	return sorted.Set(keys)
}

// leaveHarmToApply refuses the harmful steps in a space that apply manages.
func (a assessor) leaveHarmToApply(plan *provision.Plan) {
	for at, harm := range a.assessed.Items {
		for i, action := range plan.Actions {
			if _, name := apply.StoreName(action.Name); harm.NeedsForce() && action.Action == provision.Update && name == harm.Name {
				plan.Actions[i].Action = provision.Refuse
				plan.Actions[i].Reason = harm.Text + ": make this change with cotalctl apply"
				a.assessed.Items[at].Effect = apply.Note
			}
		}
	}
}

// assessGrants finds what a new version of the contract does to its users.
func (a assessor) assessGrants(accountPlan *AccountPlan) error {
	stored, err := record.StoredVersion(a.space.Recorded)
	if err == nil && a.space.Version != "" && a.space.Version != stored {
		a.auditInvariants()
		a.checkLifecycles()
		a.noteNeeds()
	}
	rows := a.versions.Rows()
	if err != nil || len(rows) == 0 {
		return err
	}
	a.assessed.Add(rows...)
	return cmp.Or(a.noteReissues(sorted.Set(slice.Map(rows, func(i apply.Item) string { return i.Name }))), a.noteScopedUsers(accountPlan))
}

// noteNeeds reports the required grants that a copy of a built-in contract lacks.
func (a assessor) noteNeeds() {
	for _, g := range needs.Groups(needs.Of(a.space.Contract, a.space.Name), needs.Harms) {
		a.assessed.Warn(apply.Note, apply.KindContract, a.space.Contract.Name, g[0].Profile+" "+g.String())
	}
}

// checkLifecycles reports the durables that could be provisioned for no holder.
func (a assessor) checkLifecycles() {
	for _, l := range a.space.Contract.Lifecycles {
		for _, d := range l.Durables {
			if flaw := provision.HolderFlaw(a.space.Contract, a.space.Contract.Consumers[d.Consumer]); flaw != "" {
				a.assessed.Warn(apply.Note, apply.KindContract, a.space.Contract.Name,
					"provision "+l.Name+" will fail for consumer "+d.Consumer+": the server does not accept "+flaw)
			}
		}
	}
}

// auditInvariants reports the invariants that the contract breaks. The space works all the same, as far as nobody needs such a credential.
func (a assessor) auditInvariants() {
	if len(a.space.Contract.Invariants) == 0 {
		return
	}
	warn := func(text string) { a.assessed.Warn(apply.Note, apply.KindContract, a.space.Contract.Name, text) }
	report, err := audit.Contract(audit.Config{Contract: a.space.Contract, Topology: a.space.Topology.Name, Space: a.space.Name, Now: a.space.Env.Now(), NoDeputies: true})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		warn("not all of it compiles, so mint may fail: " + first)
	}
	own := slice.Group(a.space.Contract.Invariants, func(inv *contract.Invariant) string { return inv.Code })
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
func (a assessor) noteReissues(edited []string) error {
	issued, err := a.space.Dir.Issued(a.space.Name, a.space.Env.Now())
	if err == nil {
		issued, err = minted.StillValid(a.space.Dir, a.space.Name, issued)
	}
	byProfile := slice.Group(issued, func(i keydir.Issued) string { return i.Profile })
	old := a.versions.Old.Contract
	versions := &memo[string, *assess.Version]{}
	for _, profile := range edited {
		stale := slice.Filter(byProfile[profile], func(i keydir.Issued) bool {
			follows := slices.ContainsFunc(a.space.Info.Scoped, func(k keydir.ScopedKey) bool { return k.Key == i.Issuer })
			was, unread := versions.get(i.Contract, func() (*assess.Version, error) { return a.mintedUnder(i.Contract) })
			return !follows && (unread != nil || a.mintsOtherwise(was, i))
		})
		if len(stale) == 0 || a.space.Contract.Profiles[profile] == nil {
			continue
		}
		names := sorted.Set(slice.Map(stale, func(i keydir.Issued) string { return minted.PrintedName(old, i) }))
		a.assessed.Reissue = append(a.assessed.Reissue, apply.Reissue{Profile: profile, Credentials: len(stale),
			Reason: "a credential keeps what it was minted with, so mint again for " + apply.Names(names)})
	}
	return err
}

// mintedUnder loads the version in the record of a credential. That of an earlier release has none.
func (a assessor) mintedUnder(version string) (*assess.Version, error) {
	inForce, _ := record.StoredVersion(a.space.Recorded) // readVersions has read it
	if version == "" || version == inForce {
		return a.versions.Old, nil
	}
	was, placed, err := record.Choice{}.Load(record.AtEarlierVersion(a.space.Recorded, version))
	if err != nil {
		return nil, err
	}
	return assess.NewVersion(was, placed, a.space.Name, a.space.Recorded.Replicas)
}

func (a assessor) mintsOtherwise(was *assess.Version, i keydir.Issued) bool {
	sameTerms := maps.Equal(was.Terms(i.Profile), a.versions.Next.Terms(i.Profile))
	return !sameTerms || minted.LostBy(was.Contract, a.space.Contract, a.space.Recorded, i) != "" || minted.LostBy(a.space.Contract, was.Contract, a.space.Recorded, i) != ""
}

// noteScopedUsers names the live subscriptions that end. Only the users of a scoped key follow a contract at once.
func (a assessor) noteScopedUsers(accountPlan *AccountPlan) error {
	for _, acc := range slice.Filter(accountPlan.Accounts, func(acc AccountState) bool { return acc.Stored != nil }) {
		scopes := map[string]jwtplan.Rescoped{}
		for _, k := range acc.Scoped {
			next, err := a.space.ScopeOf(k)
			if err != nil {
				return err
			}
			scopes[k.Key] = jwtplan.Rescoped{Profile: k.Profile, Had: jwtplan.ScopeIn(acc.Stored.Claims, k.Key), Has: next}
		}
		clients, unseen := jwtplan.Subscribers(a.space.Env.Context, a.space.Servers.Set.Links(), acc.Stored.Claims, scopes, nil)
		a.assessed.Add(assess.Subscriptions(a.space.AccountLabel(acc.Name), clients, unseen)...)
	}
	return nil
}
