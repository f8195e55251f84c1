package nsc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// revisionTag begins the tag with which a run marks an account that it changes, such as cotalctl-policy:shop:7-1f0c9a2e. nsc keeps the tag
// as it is. So a copy of the store can tell a run that it has missed from an edit by hand.
const revisionTag = "cotalctl-policy:"

// revision counts the runs of a policy that have changed an account.
type revision struct {
	Number int    `json:"number"`
	Policy string `json:"policy"` // the beginning of the digest of its text
}

func (p *part) tagPrefix() string { return revisionTag + strings.ToLower(p.Policy) + ":" }

func (p *part) revisionIn(v version) (rev revision) {
	for _, tag := range v.Tags {
		if text, is := strings.CutPrefix(tag, p.tagPrefix()); is {
			_, _ = fmt.Sscanf(text, "%d-%s", &rev.Number, &rev.Policy) // a damaged tag counts as none
		}
	}
	return rev
}

// replaceTags replaces the tags with a prefix in the "nats" object of an account.
func replaceTags(body map[string]any, prefix string, by ...string) {
	tags, _ := body["tags"].([]any)
	body["tags"] = slices.DeleteFunc(tags, func(tag any) bool { return strings.HasPrefix(fmt.Sprint(tag), prefix) })
	extend(body, "tags", by)
}

// planRevision refuses to undo a run that another copy of the store has made with another text, and numbers this run.
func (r *rollout) planRevision() error {
	text := jwtplan.Digest(policyfiles.Plain(r.Req.Text))[:8]
	if r.Old == nil {
		r.rec.Revision.Policy = text
		return nil
	}
	own := r.rec.Revision
	dropped := own == revision{} // by version 1.0
	var newest, rival revision
	for _, a := range r.accounts {
		if stored := a.part.revisionIn(a.stored); dropped && stored.Number > own.Number {
			own = stored
		}
		for _, v := range a.versions() {
			rev := a.part.revisionIn(v)
			if rev.Number >= newest.Number {
				newest = rev
			}
			if r.rec.skipped(rev) {
				rival = rev
			}
		}
	}
	next := revision{Number: max(own.Number, newest.Number) + 1, Policy: text}
	missed := newest != own && newest.Number >= max(own.Number, 1)
	if missed {
		rival = newest
	}
	missed = rival != revision{}
	if missed && rival.Policy != next.Policy && !r.Req.Replace && !r.Req.Checking {
		undone := ""
		if slices.ContainsFunc(r.accounts, func(a *account) bool { return keydir.IsProvisional(a.stored.token) }) {
			undone = keydir.UndoneHint
		}
		return exit.Refused(fmt.Errorf("this store %w: another copy of it has applied another version of policy %s; nothing was changed",
			target.ErrOutdated, r.state.Policy), undone+"use that copy; if it is lost, apply your current policy with --replace")
	}
	r.rec.Revision = own
	if missed && !r.Req.Checking {
		r.beginGap()
		r.rec.Revision = newest
		r.rec.Earlier = nil
		r.Plan().Warn(apply.Change, apply.KindPolicy, r.state.Policy, "another copy of the store has applied it since, and the credentials that it "+
			"has issued may stay valid: see cotalctl explain reference/targets#after-restoring-a-backup")
	}
	for _, a := range r.accounts {
		a.part.Revision = next
	}
	return nil
}

// markRevision lets a copy of the store notice a change that no account shows, such as a new user. But such a change must not need a push
// where it can have none.
func (r *rollout) markRevision() {
	a := slice.Find(r.accounts, func(a *account) bool { return len(a.part.Scopes) > 0 })
	if a == nil || a.part.Revision.Number == 0 || r.servers == nil || r.find(func(a *account) bool { return a.changes }) != nil {
		return
	}
	edited := len(r.Diff)+len(apply.UserDiff(r.Old, r.Req.Policy)) > 0
	pushable := !slices.ContainsFunc(r.servers.Links(), (*accounts.Link).TakesNoPush) && r.trusts(a, r.operatorKey(a)) == nil
	a.marked = edited && pushable
}

// recordRevision notes the revision of the accounts that the run has signed.
func (r *rollout) recordRevision() {
	for _, a := range r.accounts {
		if rev := a.part.revisionIn(a.next); rev.Number > r.rec.Revision.Number {
			earlier := append(r.rec.Earlier, r.rec.Revision)
			r.rec.Earlier = earlier[max(0, len(earlier)-maxEarlier):]
			r.rec.Revision = rev
		}
	}
}

// maxEarlier is how many runs a minority can be ahead of the majority before its store forgets where they parted.
const maxEarlier = 32

// skipped reports whether another copy has made a revision while this store went on, as on the other side of a split.
func (rec *record) skipped(rev revision) bool {
	inRange := len(rec.Earlier) > 0 && rec.Earlier[0].Number < rev.Number && rev.Number < rec.Revision.Number
	return inRange && !slices.Contains(rec.Earlier, rev)
}

// gap says that a profile may have credentials from another copy of the store, which are not on record.
type gap struct {
	Key   string `json:"key"`   // that has signed them; "" for full credentials
	Until int64  `json:"until"` // they have expired by then
}

func (r *rollout) beginGap() {
	r.rec.Gaps = map[string]gap{}
	for _, p := range slices.Concat(apply.Profiles(r.Old), apply.Profiles(r.Req.Policy)) {
		until := max(r.rec.Gaps[p.Name].Until, r.Req.Now().Add(p.Lifetime.Default).Unix())
		r.rec.Gaps[p.Name] = gap{Key: r.rec.Keys[p.Name], Until: until}
	}
}

// checkGap fails after a run that has locked out users who may have such a credential.
func (r *rollout) checkGap() error {
	doubtful := slice.Filter(sorted.Set(r.LockedOut), func(user string) bool {
		profile, _, _ := strings.Cut(user, ".")
		g := r.rec.Gaps[profile]
		return g.Key == r.rec.Keys[profile] && g.Until > r.Req.Now().Unix()
	})
	if len(doubtful) == 0 || !r.Plan().Applied {
		return nil
	}
	return exit.Refused(fmt.Errorf("the recorded credentials of %s are revoked, but another copy of the store may have issued more", apply.Names(doubtful)),
		"replace the profile's signing key: see cotalctl explain reference/targets#after-restoring-a-backup")
}
