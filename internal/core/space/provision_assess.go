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

// assessor finds the effects of the command "provision space" on messages and on users.
type assessor struct {
	space    *Space
	versions assess.Change // the replaced contract and the new one, without a snapshot of the servers; zero if the contract stays
	made     *target.Made
	assessed *apply.Plan // collects the findings
}

// assessStores finds the effects of the change on messages, and marks the steps of plan that must be refused. A new space has no messages.
// It reads the consumers of a store only if the store changes, is adopted, or was declared by a contract that is being replaced.
func (a assessor) assessStores(plan *provision.Plan) error {
	s := a.space
	change := a.versions
	contractChanges := change.Edited
	nothingChanges := !contractChanges && plan.Pending() == 0 && !a.made.Misses(plan)
	if !s.Provisioned() || nothingChanges {
		a.refuseCrowded(plan, nil)
		return nil
	}
	if !contractChanges { // only settings change, so compare the contract with itself
		same, err := assess.NewVersion(s.Contract, s.Topology, s.Name, s.Info.Replicas)
		if err != nil {
			return err
		}
		change = assess.Change{Old: same, Next: same}
	}
	change.Snapshot = assess.Snapshot{Stores: target.StoresOf(plan, change.Next.Shape), Listed: plan.Listed}
	a.made.Mark(change.Stores, plan)
	oldPlaces := sorted.Values(change.Old.Places())
	consumers := map[*jsplan.Store][]*jsplan.ConsumerInfo{}
	for _, store := range change.Stores {
		wasDeclared := slices.Contains(oldPlaces, store.Place)
		adopted := !wasDeclared && store.Actual != nil && store.Declared != nil // it exists on the servers, and only the new contract declares it
		if adopted {
			store.Ownership = jsplan.Adopted
		}
		underNewContract := adopted || wasDeclared && contractChanges
		if underNewContract || store.Changing() {
			target.ObserveConsumers(s.Env.Context, store, s.session)
		}
		store.Asked = a.statedLimits(change.Next.Shape.Declares(store.Stream)) // a limit that a flag states needs no further consent
		consumers[store.Store] = slice.Map(store.Consumers, func(c assess.Consumer) *jsplan.ConsumerInfo { return c.ConsumerInfo })
	}
	a.refuseCrowded(plan, consumers)
	change.Revertible = s.ManagedByApply()
	err := target.Assess(s.Env.Context, a.assessed, change, s.session)
	if s.ManagedByApply() {
		a.leaveHarmToApply(plan)
	}
	return err
}

// refuseCrowded refuses the steps that give a stream more consumers than it allows, or two consumers of a work queue the same subject.
func (a assessor) refuseCrowded(plan *provision.Plan, consumers map[*jsplan.Store][]*jsplan.ConsumerInfo) {
	if a.space.Request.CutFrom != "" { // the space switches contracts, and cutoverRefusals names the consumers that are in the way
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

// leaveHarmToApply refuses the steps that would need --force, in a space that "cotalctl apply" manages.
func (a assessor) leaveHarmToApply(plan *provision.Plan) {
	for at, harm := range a.assessed.Items {
		for i, action := range plan.Actions {
			_, name := apply.StoreName(action.Name)
			causesHarm := action.Action == provision.Update && name == harm.Name
			if causesHarm && harm.NeedsForce() {
				plan.Actions[i].Action = provision.Refuse
				plan.Actions[i].Reason = harm.Text + ": make this change with cotalctl apply"
				a.assessed.Items[at].Effect = apply.Note // the step is refused, so the harm needs no consent
			}
		}
	}
}

// assessGrants finds what a new version of the contract does to its users.
func (a assessor) assessGrants(accountPlan *AccountPlan) error {
	stored, err := record.StoredVersion(a.space.Recorded)
	isNewVersion := a.space.Version != "" && a.space.Version != stored
	if err == nil && isNewVersion {
		a.auditInvariants()
		a.checkLifecycles()
		a.noteNeeds()
	}
	rows := a.versions.Rows() // what each profile gains and loses
	if err != nil || len(rows) == 0 {
		return err
	}
	a.assessed.Add(rows...)
	editedProfiles := sorted.Set(slice.Map(rows, func(i apply.Item) string { return i.Name }))
	return cmp.Or(a.noteReissues(editedProfiles), a.noteScopedUsers(accountPlan))
}

// noteNeeds reports the required grants that a copy of a built-in contract lacks.
func (a assessor) noteNeeds() {
	for _, g := range needs.Groups(needs.Of(a.space.Contract, a.space.Name), needs.Harms) {
		a.assessed.Warn(apply.Note, apply.KindContract, a.space.Contract.Name, g[0].Profile+" "+g.String())
	}
}

// checkLifecycles reports the durables of a lifecycle that the server would reject for every user.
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

// auditInvariants reports the invariants that the contract breaks. They are only notes: the space works, and mint refuses such credentials.
func (a assessor) auditInvariants() {
	s := a.space
	if len(s.Contract.Invariants) == 0 {
		return
	}
	warn := func(text string) { a.assessed.Warn(apply.Note, apply.KindContract, s.Contract.Name, text) }
	report, err := audit.Contract(audit.Config{Contract: s.Contract, Topology: s.Topology.Name, Space: s.Name, Now: s.Env.Now(), NoDeputies: true})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		warn("not all of it compiles, so mint may fail: " + first)
	}
	own := slice.Group(s.Contract.Invariants, func(inv *contract.Invariant) string { return inv.Code })
	// Only unwaived errors of the contract's own invariants count, and not those of the built-in checks.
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
	issued, err := validCredentials(a.space)
	byProfile := slice.Group(issued, func(i keydir.Issued) string { return i.Profile })
	old := a.versions.Old.Contract
	versions := &memo[string, *assess.Version]{}
	for _, profile := range edited {
		outdated := slice.Filter(byProfile[profile], func(i keydir.Issued) bool {
			scoped := slices.ContainsFunc(a.space.Info.Scoped, func(k keydir.ScopedKey) bool { return k.Key == i.Issuer })
			was, loadErr := versions.get(i.Contract, func() (*assess.Version, error) { return a.mintedUnder(i.Contract) })
			return !scoped && (loadErr != nil || a.mintsDifferently(was, i))
		})
		if len(outdated) == 0 || a.space.Contract.Profiles[profile] == nil {
			continue
		}
		names := sorted.Set(slice.Map(outdated, func(i keydir.Issued) string { return minted.PrintedName(old, i) }))
		a.assessed.Reissue = append(a.assessed.Reissue, apply.Reissue{Profile: profile, Credentials: len(outdated),
			Reason: "a credential keeps what it was minted with, so mint again for " + apply.Names(names)})
	}
	return err
}

// mintedUnder loads the contract version that a credential's record names. A record from an earlier release names no version.
func (a assessor) mintedUnder(version string) (*assess.Version, error) {
	current, _ := record.StoredVersion(a.space.Recorded) // readVersions has reported any error
	if version == "" || version == current {
		return a.versions.Old, nil
	}
	was, topology, err := record.Choice{}.Load(record.AtEarlierVersion(a.space.Recorded, version))
	if err != nil {
		return nil, err
	}
	return assess.NewVersion(was, topology, a.space.Name, a.space.Recorded.Replicas)
}

// mintsDifferently reports whether the new version gives a credential other permissions, or other terms such as its lifetime and limits.
func (a assessor) mintsDifferently(was *assess.Version, i keydir.Issued) bool {
	sameTerms := maps.Equal(was.Terms(i.Profile), a.versions.Next.Terms(i.Profile))
	loses := func(from, to *contract.Contract) bool { return minted.LostBy(from, to, a.space.Recorded, i) != "" }
	return !sameTerms || loses(was.Contract, a.space.Contract) || loses(a.space.Contract, was.Contract)
}

// noteScopedUsers names the live subscriptions that the change will close. Only a scoped key's users get new permissions without a new mint.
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
