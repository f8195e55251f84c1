package rules

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
)

// MaxRules limits the rules per party, and MaxParties the parties with rules. Further rules are ignored.
const (
	MaxRules   = 256
	MaxParties = 256
)

const matchWait = 2 * time.Second

// Config describes a book.
type Config struct {
	Log    *eventlog.Log
	List   danger.List
	Maker  func(mark string) Maker // returns nil if the token no longer exists
	Logger *slog.Logger
}

// Book holds the rules found in the log. The hook receiver and the inbox share one Book.
type Book struct {
	c      Config
	mirror *eventlog.Mirror

	mu    sync.Mutex
	rules byOwner
}

// byOwner holds each party's rules by id. Ended rules stay while there is room, so that the history can show who made them.
type byOwner map[string]map[string]*kept

type kept struct {
	Rule
	until time.Time // the original expiry; the rule is kept until then, so that a redelivery cannot revive it
}

// Open reads the rules in the background, and follows the log until Close.
func Open(c Config) *Book {
	b := &Book{c: c, rules: byOwner{}}
	b.mirror = c.Log.Mirror(b.load, func(batch []*eventlog.Entry) {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, e := range batch {
			b.apply(b.rules, e)
		}
	})
	return b
}

// Close stops following the log.
func (b *Book) Close() { b.mirror.Close() }

// List is the operator's list of dangerous names. A nil Book has none.
func (b *Book) List() danger.List {
	if b == nil {
		return danger.List{}
	}
	return b.c.List
}

// CatchUp waits until the book has every event up to the sequence head.
func (b *Book) CatchUp(ctx context.Context, head uint64) error { return b.mirror.CatchUp(ctx, head) }

// Match returns the oldest rule that approves r. It first catches up with the log; if it cannot, or if b is nil, no rule answers.
func (b *Book) Match(ctx context.Context, r Request) (Rule, bool) {
	if b == nil {
		return Rule{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, matchWait)
	defer cancel()
	v := b.c.List.Judge(danger.Request{Text: r.Command, Shell: r.Shell, Cwd: r.Cwd})
	if !v.Exact {
		return Rule{}, false
	}
	if head, err := b.c.Log.Head(ctx); err != nil || b.CatchUp(ctx, head) != nil {
		return Rule{}, false
	}
	for _, rule := range b.running(r.Owner) {
		if !rule.Covers(r, v) {
			continue
		}
		if m, stands := b.maker(rule); stands && (m == nil || m.HasRows(ctx)) {
			return rule, true
		}
	}
	return Rule{}, false
}

// InForce returns the active rules for a party's requests, oldest first. If owner is "", it returns the rules of all parties.
func (b *Book) InForce(owner string) []Rule {
	return slices.DeleteFunc(b.running(owner), func(r Rule) bool {
		_, stands := b.maker(r)
		return !stands
	})
}

func (b *Book) running(owner string) (list []Rule) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for party, rules := range b.rules {
		if owner != "" && party != owner {
			continue
		}
		for _, r := range rules {
			if now.Before(r.Ends) {
				list = append(list, r.Rule)
			}
		}
	}
	slices.SortFunc(list, func(a, b Rule) int { return cmp.Compare(a.Stored, b.Stored) })
	return list
}

// Get returns a rule, even if it has ended. Ends is then the time of its removal, or of its session's end.
func (b *Book) Get(owner, id string) (Rule, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.rules[owner][id]; r != nil {
		return r.Rule, true
	}
	return Rule{}, false
}

func (b *Book) load(ctx context.Context, upTo uint64) error {
	rules := byOwner{}
	var first uint64
	for _, types := range []string{"x.cotalctl.control.rule.*", "session.ended"} {
		for e, err := range b.c.Log.Scan(ctx, eventlog.Query{Types: types, After: first, UpTo: upTo}) {
			if err != nil {
				return err
			}
			first = cmp.Or(first, e.Stored)
			b.apply(rules, e)
		}
		if first == 0 {
			break
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rules = rules
	return nil
}

func (b *Book) apply(rules byOwner, e *eventlog.Entry) {
	switch e.Type {
	case Add:
		if rules[e.Owner][e.ID] != nil {
			return
		}
		r, err := read(e, b.c.List)
		if err == nil {
			err = rules.add(r)
		}
		if err != nil {
			b.c.Logger.Warn("a rule is ignored", "by", e.By, "party", e.Owner, "sequence", e.Stored, "why", err)
		}
	case Remove:
		if r := rules[e.Owner][e.Subject]; r != nil {
			r.takeBack(e.At)
		}
	case "session.ended":
		for _, r := range rules[e.Owner] {
			if r.Scope == Session && r.Session == e.Session && r.Stored < e.Stored {
				r.takeBack(e.At)
			}
		}
	}
}

// takeBack ends a rule immediately, even if the broker's clock is ahead of the local one.
func (r *kept) takeBack(at time.Time) {
	r.endBy(at)
	r.endBy(time.Now())
}

func (all byOwner) add(r Rule) error {
	if len(all[r.Owner]) >= MaxRules || len(all) >= MaxParties {
		maps.DeleteFunc(all, func(owner string, rules map[string]*kept) bool {
			if owner == r.Owner || all[r.Owner] == nil {
				maps.DeleteFunc(rules, func(_ string, old *kept) bool { return old.until.Before(r.At) })
			}
			return len(rules) == 0
		})
	}
	if len(all[r.Owner]) >= MaxRules || all[r.Owner] == nil && len(all) >= MaxParties {
		return errors.New("there are too many rules")
	}
	if all[r.Owner] == nil {
		all[r.Owner] = map[string]*kept{}
	}
	all[r.Owner][r.ID] = &kept{r, r.Ends}
	return nil
}
