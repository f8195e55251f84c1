package learn

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// maxJudgeBytes limits the memory of a Judge.
const maxJudgeBytes = 32 << 20

// Judge checks each concrete operation against a policy during recording. The record alone is not enough: it folds a.1 and a.2 into "a.*",
// and a policy may allow only one of them.
type Judge struct {
	policy *Policy
	holder Role

	mu      sync.Mutex
	perms   map[record.Client]*subject.Permissions // nil for a profile that does not compile
	refused map[operationKey]string                // the first refused subject
	bytes   int
}

type operationKey struct {
	client        record.Client
	dir           subject.Dir
	folded, queue string
}

// NewJudge returns a judge. It fails if h names a profile that does not compile with its values.
func NewJudge(p *Policy, h Role) (*Judge, error) {
	_, err := p.permissions(h)
	return &Judge{policy: p, holder: h, perms: map[record.Client]*subject.Permissions{}, refused: map[operationKey]string{}}, err
}

// Observe checks one event. Pass it as record.Options.Observe.
func (j *Judge) Observe(e record.Event) {
	if e.Subject == e.Folded { // an unfolded subject can be checked later from the record
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	key := operationKey{e.Client, direction(e.Kind), e.Folded, e.Queue}
	if j.bytes > maxJudgeBytes || j.refused[key] != "" {
		return
	}
	perms, known := j.perms[e.Client]
	if !known {
		perms, _ = j.policy.permissions(j.policy.holderOf(e.Client, j.holder)) // Check and Learn report the error
		j.perms[e.Client] = perms
		j.bytes += 2048
	}
	if perms != nil && !decide(perms, key.dir, e.Subject, e.Queue).Allowed {
		key.folded, key.queue = strings.Clone(e.Folded), strings.Clone(e.Queue)
		j.refused[key] = strings.Clone(e.Subject)
		j.bytes += 256 + len(e.Subject) + len(e.Folded) + len(e.Queue)
	}
}

// programs pairs each recorded program with its profile. If the policy refused a subject of an operation, that subject becomes the example.
func (j *Judge) programs(seen record.Seen) (all []*program, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range seen.Programs {
		if len(s.Operations) == 0 || j.isApply(s.Client) {
			continue
		}
		p := &program{Role: j.policy.holderOf(s.Client, j.holder), login: s.Login, blocked: map[string]*problem.Problem{}}
		if p.perms, err = j.policy.permissions(p.Role); err != nil {
			return nil, err
		}
		p.client = s.Client
		for _, op := range s.Operations {
			n := newNeed(op)
			n.recorded = strings.TrimSpace(fmt.Sprintln(op.Kind, op.Subject, op.Queue))
			n.Example = cmp.Or(j.refused[operationKey{s.Client, n.dir, op.Subject, op.Queue}], op.Example)
			n.exact = j.perms[s.Client] != nil && j.policy.found[p.Profile] == nil && j.bytes <= maxJudgeBytes && decide(p.perms, n.dir, n.Example, n.Queue).Allowed
			p.needs = append(p.needs, n)
		}
		all = append(all, p)
	}
	return all, nil
}

// isApply reports whether a client is apply's own login in the server's configuration, which is no user of the policy.
func (j *Judge) isApply(c record.Client) bool {
	return j.policy.Contract != nil && slices.Contains(j.holder.Names[c.User], inventory.OwnLoginName(j.policy.Contract.Name))
}

// Refusal is an operation that a policy does not admit.
type Refusal struct {
	Profile   string
	Pos       problem.Pos // position of the profile; no line if the policy lacks it
	Operation string      // such as "publish a.b"
	Denied    bool        // a deny refuses the operation, so no added line can admit it
	Why, Hint string      // why Learn left the operation out
}

// Check returns all logins and operations of the record that the policy would refuse, and what that means for each user.
func (j *Judge) Check(seen record.Seen) (refusals []Refusal, users []Verdict, err error) {
	programs, err := j.programs(seen)
	byUser := map[string]*Verdict{}
	for _, p := range programs {
		var own []Refusal
		if !p.outside {
			own = p.refusals(j.policy)
		}
		refusals = append(refusals, own...)
		name := cmp.Or(p.user, p.client.Alias, p.client.User, p.client.Name, p.Profile)
		v := cmp.Or(byUser[name], &Verdict{User: problem.Redact(name), State: Passes, AsFound: j.policy.found[p.Profile] != nil})
		v.Operations, v.Refused, byUser[name] = v.Operations+len(p.needs), v.Refused+len(own), v
		if p.outside {
			v.State = Outside
		} else if v.Refused > 0 {
			v.State = Refuses
		}
	}
	if c := j.policy.Contract; j.holder.Profile == "" {
		for _, u := range c.Users {
			byUser[u.Name] = cmp.Or(byUser[u.Name], &Verdict{User: u.Name, State: NotSeen})
		}
		for _, u := range contract.AsFound(c) {
			byUser[u.Name] = cmp.Or(byUser[u.Name], &Verdict{User: u.Name, State: NotSeen, AsFound: true})
		}
	}
	for _, v := range sorted.Values(byUser) {
		users = append(users, *v)
	}
	return refusals, users, err
}

// Verdict says how a policy would treat what one user was seen to do.
type Verdict struct {
	User       string `json:"user"` // its name in the policy, or else its login
	State      string `json:"state"`
	AsFound    bool   `json:"as_found"`
	Operations int    `json:"operations"`
	Refused    int    `json:"refused"`
}

// The values of Verdict.State.
const (
	Passes  = "passes"
	Refuses = "refused"
	NotSeen = "not seen"
	Outside = "outside the policy"
)

func (p *program) refusals(policy *Policy) []Refusal {
	refusals := p.misfits(policy)
	had := policy.Had(p.Profile)
	for _, n := range p.missing(p.needs) {
		if had == nil || !had.Responses || !n.isResponse() {
			refusals = append(refusals, p.refusal(policy, n))
		}
	}
	return refusals
}

func (p *program) refusal(policy *Policy, n *need) Refusal {
	r := Refusal{Profile: p.Profile, Pos: problem.Pos{File: policy.File}, Operation: n.dir.Verb() + " " + n.Example}
	if n.Queue != "" {
		r.Operation += " in queue " + n.Queue
	}
	if profile := policy.profile(p.Profile); profile != nil {
		d := decide(p.perms, n.dir, n.Example, n.Queue)
		r.Pos, r.Denied = profile.Pos, !d.Allowed && strings.Contains(d.List, "deny")
		if n.beyond(policy.Had(p.Profile)) {
			r.Why = "its at_most refuses this"
			r.Hint = "to give the login more than it had, edit at_most"
		}
	} else if f := policy.found[p.Profile]; f != nil {
		r.Pos, r.Why, r.Hint = f.Pos, "the user is as found, so the server refuses this today too", "to grant it, edit the login and its as_found"
	}
	return r
}
