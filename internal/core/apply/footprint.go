package apply

import (
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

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
	listers                []claim // the readers with a filter that may also list those consumers
	streams, captures      []claim // of the stores that the policy manages
	borrowed               []claim // the stores that it declares and does not manage
	stored                 []claim // the subjects of all its stores
	rollups, keyWriters    []claim // the managed stores that allow rollups; the profiles that may write only some keys of a bucket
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
			if s := all.byID[row.Op.Resource]; s != nil && writesSomeKeys(row) {
				add(&f.keyWriters, profile.Name, s.account, s.stream)
			}
		}
	}
	for _, d := range Consumers(c) {
		switch s := all.byID[d.Resource]; {
		case s == nil:
		case d.Name == "":
			add(&f.readers, d.Profile, s.account, s.stream+".*")
			if len(d.Filters) > 0 && d.Filters[0] != ">" && listsConsumers(c, d) {
				add(&f.listers, d.Profile, s.account, s.stream+".*")
			}
		default:
			add(&f.consumers, d.Profile, s.account, s.stream+"."+d.Name)
		}
	}
	for _, s := range sorted.Values(all.byID) {
		for _, captured := range s.captures {
			add(&f.stored, s.stream, s.account, string(captured))
		}
		if s.Unmanaged && s.Domain == "" {
			add(&f.borrowed, s.stream, s.account, s.stream)
		}
		if s.Unmanaged || s.Domain != "" {
			continue
		}
		add(&f.streams, s.stream, s.account, s.stream)
		if s.Config["allow_rollup_hdrs"] == true {
			add(&f.rollups, s.stream, s.account, s.stream)
		}
		for _, captured := range s.captures {
			add(&f.captures, s.stream, s.account, string(captured))
		}
	}
	return f, nil
}

func writesSomeKeys(row *contract.Row) bool {
	puts := row.Op.Kind == contract.OpKV && slices.Contains(row.Op.Verbs, "put") && !row.Deny
	return puts && row.Op.Key != nil && row.Op.Key.Source != ">"
}

// listsConsumers reports whether the profile of a consumer can ask for the names of the others on its stream.
func listsConsumers(c *contract.Contract, d Consumer) bool {
	for row := range c.RowsOf(d.Profile) {
		ofStream := row.Op.Resource == d.Resource && slices.Contains(row.Op.Verbs, "consumers")
		if !row.Deny && (ofStream || strings.HasPrefix(row.Op.Subject.Source, jsmodel.ConsumerNames.API)) {
			return true
		}
	}
	return false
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
func (c claim) outline() subject.Pattern { return resources.ForAnyUser(subject.Pattern(c.text)) }

// mayEqual refines the overlap of two outlines. The text before a placeholder must agree.
func (c claim) mayEqual(other claim) bool {
	theirs := strings.Split(other.text, ".")
	for i, a := range strings.Split(c.text, ".") {
		b := theirs[min(i, len(theirs)-1)]
		startA, _, openA := strings.Cut(a, "{")
		startB, _, openB := strings.Cut(b, "{")
		startsAlike := openA && strings.HasPrefix(startB, startA) || openB && strings.HasPrefix(startA, startB)
		switch {
		case !subject.IsToken(a) || !subject.IsToken(b):
		case a != b && !startsAlike:
			return false
		}
	}
	return true
}
