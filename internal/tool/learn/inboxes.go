package learn

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// Sharing describes a profile that has got the shared inbox in this run.
type Sharing struct {
	Profile string              `json:"profile"`
	Reads   map[string][]string `json:"reads"` // what is answered on that inbox, by profile; each can read the answers of all
	Offer   []string            `json:"offer"` // the lines that would give the profile an account of its own
	Why     string              `json:"why"`   // why there is no offer
}

func shares(p *contract.Profile) bool { return p != nil && p.Inbox.Source == subject.Inbox }

// describeSharing adds a Sharing to the result if the program's profile has newly got the shared inbox.
func (l *learner) describeSharing(p *program) {
	profile := l.policy.profile(p.Profile)
	if !shares(profile) || shares(l.old.profile(p.Profile)) ||
		slices.ContainsFunc(l.result.Shared, func(s Sharing) bool { return s.Profile == p.Profile }) {
		return
	}
	s := Sharing{Profile: p.Profile, Reads: map[string][]string{}, Offer: []string{}}
	for _, other := range apply.Profiles(l.policy.Contract) {
		if shares(other) && other.Home == profile.Home {
			s.Reads[other.Name] = l.answered(other)
		}
	}
	changes, why := l.separate(p, profile)
	if _, err := l.changed(l.policy.Files, changes...); why == "" && err != nil {
		why = err.Error()
	}
	if s.Why = why; why == "" {
		s.Offer = asYAML(changes)
	}
	l.result.Shared = append(l.result.Shared, s)
}

func (l *learner) rowsOf(p *contract.Profile) []*contract.Row {
	return slice.Filter(slices.Collect(l.policy.Contract.RowsOf(p.Name)), func(r *contract.Row) bool { return !r.Builtin && !r.Deny })
}

// answered lists the requests and stores whose answers reach a profile's inbox.
func (l *learner) answered(p *contract.Profile) []string {
	var out []string
	for _, row := range l.rowsOf(p) {
		if row.Short == "request" {
			out = append(out, row.Op.Subject.Source)
		} else if row.Op.Resource != "" {
			out = append(out, row.Op.Resource)
		}
	}
	return append([]string{}, sorted.Set(out)...)
}

// separate returns the changes that move a profile to a new account, with an export for each of its subjects. Or it says why none can. None
// can if the profile is in the system account, publishes to a stream, uses a store or a placeholder, or both sends and receives a subject.
func (l *learner) separate(p *program, profile *contract.Profile) (changes []yamledit.Change, why string) {
	if p.ceiling != nil {
		return nil, "its login stays where it was found"
	} else if profile.Home == contract.SystemAccount {
		return nil, "it must be in the system account"
	} else if slices.ContainsFunc(p.needs, func(n *need) bool { return n.Answer == record.Ack }) {
		return nil, "it publishes to a stream, which must be in its account"
	}
	own := p.Profile
	for l.policy.account(own) != "" {
		own += "-own"
	}
	changes = []yamledit.Change{{Path: []string{"profiles", p.Profile, "account"}, Value: own, Replace: true},
		l.policy.withAccount(own, yamledit.Change{Value: list(append(slices.Clone(l.policy.Contract.Topologies[0].Accounts), own)), Replace: true})}
	crossing := map[string][]subject.Pattern{} // keyed by the type of export and the exporting account
	for _, row := range l.rowsOf(profile) {
		kind, from, to := "service", profile.Home, own
		switch {
		case row.Short == "serve" && row.Op.Kind == contract.OpPublish: // the answers
			continue
		case !slices.Contains([]string{"request", "publish", "subscribe", "serve"}, row.Short) || row.Op.Subject.Paths() != nil:
			return nil, "it uses a store or a placeholder, which an export cannot follow"
		case row.Short == "publish" || row.Short == "subscribe":
			kind = "stream"
		}
		if row.Short == "publish" || row.Short == "serve" {
			from, to = to, from
		}
		pattern := subject.Pattern(row.Op.Subject.Source)
		if slices.ContainsFunc(crossing[kind+to], func(back subject.Pattern) bool { return subject.Overlaps(pattern, back) }) {
			return nil, "it both sends and receives " + textfmt.Clean(string(pattern)) + ", and the server refuses exports that form a circle"
		} else if !subject.CoveredBy(pattern, crossing[kind+from]) {
			crossing[kind+from] = append(crossing[kind+from], pattern)
			changes = append(changes, yamledit.Change{Path: []string{"exports"},
				Value: "{" + kind + ": " + Values{}.subject(string(pattern)) + ", from: " + from + ", to: " + to + "}"})
		}
	}
	return changes, ""
}

// Lines returns the text for the user.
func (s Sharing) Lines() []string {
	out := []string{"warning: " + s.Profile + " shares its inbox with every client of its account that sets no prefix; each can read all answers"}
	for _, name := range sorted.Keys(s.Reads) {
		if len(s.Reads[name]) > 0 {
			out = append(out, "  to "+name+": "+textfmt.Some(s.Reads[name], 5))
		}
	}
	if s.Why != "" {
		return append(out, "  set a prefix in the program; it cannot get an account of its own, because "+s.Why)
	}
	out = append(out, "  if the program cannot set a prefix, these lines give it an account of its own:")
	return append(out, strings.Split("    "+strings.Join(s.Offer, "\n    "), "\n")...)
}
