package nsc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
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
	if r.Old == nil {
		return nil
	}
	own := r.rec.Revision
	var newest revision
	for _, a := range r.accounts {
		if stored := a.part.revisionIn(a.stored); r.rec.Revision.Number == 0 && stored.Number > own.Number { // version 1.0 drops it from the record
			own = stored
		}
		for _, v := range a.versions() {
			if rev := a.part.revisionIn(v); rev.Number >= newest.Number {
				newest = rev
			}
		}
	}
	next := revision{Number: max(own.Number, newest.Number) + 1, Policy: jwtplan.Digest(policyfiles.Plain(r.Req.Text))[:8]}
	missed := newest != own && newest.Number >= own.Number
	if missed && newest.Policy != next.Policy && !r.Req.Replace && !r.Req.Checking {
		return exit.Refused(fmt.Errorf("this store is out of date: another copy of it has applied another version of policy %s; nothing was changed",
			r.state.Policy), "use that copy; if it is lost, apply your current policy with --replace")
	}
	r.rec.Revision = own
	if missed {
		r.rec.Revision = newest
	}
	for _, a := range r.accounts {
		a.part.Revision = next
	}
	return nil
}

// recordRevision notes the revision of the accounts that the run has signed.
func (r *rollout) recordRevision() {
	for _, a := range r.accounts {
		if rev := a.part.revisionIn(a.next); rev.Number > r.rec.Revision.Number {
			r.rec.Revision = rev
		}
	}
}
