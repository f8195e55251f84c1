package apply

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Placed is a policy in a target.
type Placed struct {
	Policy   *contract.Contract // may be nil
	Accounts map[string]string  // the target's name for each account of the policy
}

// Clashes compares a policy with the others in its target. A clash that this run would cause must be confirmed. One that the applied
// version already has is only shown, so that it holds up no revocation.
func Clashes(old, next Placed, others []Placed) (items []Item, err error) {
	if len(others) == 0 {
		return nil, nil
	}
	was, errOld := footprintOf(old)
	is, errNext := footprintOf(next)
	if err := cmp.Or(errOld, errNext); err != nil {
		return nil, err
	}
	for _, other := range others {
		theirs, err := footprintOf(other)
		if err != nil {
			return nil, err
		}
		known := was.clashes(theirs)
		for item := range is.clashes(theirs) {
			if known[item] {
				item.Effect = Note
			}
			items = append(items, item)
		}
	}
	slices.SortFunc(items, func(a, b Item) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Text, b.Text)) })
	return items, nil
}

// claim is a subject or a name that a policy uses in an account.
type claim struct {
	by      string // the profile or the stream
	account string
	text    string // a pattern with placeholders; STREAM.NAME for a consumer
}

// footprint has what a policy uses of its accounts.
type footprint struct {
	policy                 string
	inboxes, subscriptions []claim
	consumers, readers     []claim // a reader may use any consumer of its stream
	streams, captures      []claim // of the stores that the policy manages
}

func footprintOf(p Placed) (f footprint, err error) {
	c := p.Policy
	if c == nil {
		return f, nil
	}
	all, err := storesOf(c)
	if err != nil {
		return f, err
	}
	f.policy = c.Name
	add := func(list *[]claim, by, account, text string) {
		if p.Accounts[account] != "" {
			*list = append(*list, claim{by, p.Accounts[account], strings.ReplaceAll(text, "{"+compile.SpaceParam+"}", c.Name)})
		}
	}
	for _, profile := range slice.Filter(Profiles(c), func(p *contract.Profile) bool { return c.AdminRow(p.Name) == nil }) {
		account := c.Topologies[0].Account(profile.Name, profile.Home)
		inbox := profile.Inbox.Source + ".>"
		if !profile.Inbox.IsZero() {
			add(&f.inboxes, profile.Name, account, inbox)
		}
		for row := range c.RowsOf(profile.Name) {
			listens := row.Op.Kind == contract.OpSubscribe || row.Op.Kind == contract.OpServe
			if listens && !row.Deny && row.Op.Subject.Source != inbox {
				add(&f.subscriptions, profile.Name, account, row.Op.Subject.Source)
			}
		}
	}
	for _, d := range Consumers(c) {
		switch s := all.byID[d.Resource]; {
		case s == nil:
		case d.Name == "":
			add(&f.readers, d.Profile, s.account, s.stream+".*")
		default:
			add(&f.consumers, d.Profile, s.account, s.stream+"."+d.Name)
		}
	}
	for _, s := range sorted.Values(all.byID) {
		if s.Unmanaged || s.Domain != "" {
			continue
		}
		add(&f.streams, s.stream, s.account, s.stream)
		for _, captured := range s.captures {
			add(&f.captures, s.stream, s.account, string(captured))
		}
	}
	return f, nil
}

func (f footprint) clashes(other footprint) map[Item]bool {
	found := map[Item]bool{}
	add := func(effect Effect, format string, args ...any) {
		found[Item{Mark: Look, Kind: KindPolicy, Name: f.policy, Effect: effect, Text: fmt.Sprintf(format, args...)}] = true
	}
	theirs := func(c claim) string { return c.by + " of policy " + other.policy }
	named := func(c claim) string { return strings.Replace(c.text, ".", "/", 1) }
	const shared = subject.Inbox + ".>"
	for a, b := range meeting(f.inboxes, other.inboxes) {
		if a.text == shared && b.text == shared {
			add(Note, "shared inbox: policy %s has it too, so their users can read each other's answers", other.policy)
			continue
		}
		add(Widens, "profile %s shares the inbox %s with profile %s, so they can read each other's answers: rename it, or write inbox: %s",
			a.by, a.text, theirs(b), subject.Inbox+"_"+f.policy+"-"+a.by+".{connId}")
	}
	for a, b := range meeting(f.subscriptions, other.inboxes) {
		add(Widens, "profile %s subscribes to %s, which reaches the inbox of profile %s: narrow it", a.by, a.text, theirs(b))
	}
	for a, b := range meeting(f.inboxes, other.subscriptions) {
		add(Widens, "the inbox of profile %s can be read by profile %s, which subscribes to %s: narrow that", a.by, theirs(b), b.text)
	}
	for a, b := range meeting(f.consumers, other.consumers) {
		add(Widens, "profile %s shares the consumer %s with profile %s, so they take each other's messages: name it with consumer: NAME",
			a.by, named(a), theirs(b))
	}
	for a, b := range meeting(f.readers, other.consumers) {
		add(Widens, "profile %s can pull from and delete the consumer %s of profile %s: write consume in place of its read", a.by, named(b), theirs(b))
	}
	for a, b := range meeting(f.consumers, other.readers) {
		add(Widens, "profile %s can pull from and delete the consumer %s of profile %s: write consume in place of its read", theirs(b), named(a), a.by)
	}
	for a := range meeting(f.streams, other.streams) {
		add(Widens, "stream %s belongs to policy %s: rename it, or write manage: false to use theirs", a.by, other.policy)
	}
	for a, b := range meeting(f.captures, other.captures) {
		if a.by != b.by {
			add(Widens, "stream %s stores %s, as stream %s does: give it other subjects", a.by, a.text, theirs(b))
		}
	}
	return found
}

// meeting yields the pairs of claims in one account that can be the same for some parameters.
func meeting(ours, theirs []claim) iter.Seq2[claim, claim] {
	return func(yield func(claim, claim) bool) {
		var index subject.Table[claim]
		for _, b := range theirs {
			index.Add(b, b.outline())
		}
		for _, a := range ours {
			for _, b := range index.Overlapping(a.outline()) {
				if a.account == b.account && a.mayEqual(b) && !yield(a, b) {
					return
				}
			}
		}
	}
}

// outline has a wildcard for each token with a placeholder.
func (c claim) outline() subject.Pattern {
	tokens := strings.Split(c.text, ".")
	for i, token := range tokens {
		if strings.Contains(token, "{") {
			tokens[i] = "*"
		}
	}
	return subject.Pattern(strings.Join(tokens, "."))
}

// mayEqual refines the overlap of two outlines. The text before a placeholder must agree, and no two users have the same key.
func (c claim) mayEqual(other claim) bool {
	const userKey = "{connId}"
	theirs := strings.Split(other.text, ".")
	for i, a := range strings.Split(c.text, ".") {
		b := theirs[min(i, len(theirs)-1)]
		startA, _, openA := strings.Cut(a, "{")
		startB, _, openB := strings.Cut(b, "{")
		startsAlike := openA && strings.HasPrefix(startB, startA) || openB && strings.HasPrefix(startA, startB)
		switch {
		case !subject.IsToken(a) || !subject.IsToken(b):
		case strings.Contains(a, userKey) && strings.Contains(b, userKey), a != b && !startsAlike:
			return false
		}
	}
	return true
}
