package main

import (
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// gain is an operation that one permission set admits and another does not.
type gain struct {
	dir     compile.Dir
	queue   string // queue group of a subscription; "" for none
	subject string
}

func (g gain) String() string {
	if g.queue == "" {
		return string(g.dir) + " " + g.subject
	}
	return string(g.dir) + " " + g.subject + " " + g.queue
}

// gained returns an operation that mutant admits and whole does not. A false result proves that there is none. Subscriptions are compared
// by the messages that they receive: without a queue, with each queue that an entry names, and with one other queue. A subject outside the
// contract's grammars counts as a gain, because the server admits it.
func gained(mutant, whole *compile.PermissionSet) (gain, bool) {
	m, w := permissions(mutant), permissions(whole)
	if s, ok := outside(&m.Pub, &w.Pub, false, ""); ok {
		return gain{compile.Pub, "", s}, true
	}
	for _, q := range queues(&m.Sub, &w.Sub) {
		if s, ok := outside(&m.Sub, &w.Sub, true, q); ok {
			return gain{compile.Sub, q, s}, true
		}
	}
	return gain{}, false
}

// permissions converts a set to the permissions that the server would read from its JWT.
func permissions(set *compile.PermissionSet) subject.Permissions {
	jwt := set.JWT()
	perms, _ := subject.Read(subject.Texts{Allow: jwt.Pub.Allow, Deny: jwt.Pub.Deny}, subject.Texts{Allow: jwt.Sub.Allow, Deny: jwt.Sub.Deny})
	return perms
}

// queues returns the queue groups to try: none, each one that the lists name, and one other.
func queues(lists ...*subject.List) []string {
	out := []string{"", "another"}
	for _, l := range lists {
		for _, e := range slices.Concat(l.Allow, l.Deny) {
			if e.Queue != "" {
				out = append(out, subject.Pattern(e.Queue).Witness())
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// allowed is a pattern that admits an operation, minus the subjects that queue entries restrict.
type allowed struct {
	pattern subject.Pattern
	except  []subject.Pattern
}

// outside returns a subject that list a admits and list b does not, for one queue. It looks in three places: outside b's allow entries,
// inside b's denies, and inside the subjects that b's queue entries restrict. The third search is conservative. It may return a subject
// that another restricted entry of b admits, so that an equivalent mutant is counted.
func outside(a, b *subject.List, sub bool, queue string) (string, bool) {
	own, withheld := denies(a, sub, queue), denies(b, sub, queue)
	var covering, plain, excepted []subject.Pattern
	for _, o := range admitted(b, sub, queue) {
		covering = append(covering, o.pattern)
		if len(o.except) == 0 {
			plain = append(plain, o.pattern)
		}
		excepted = append(excepted, o.except...)
	}
	for _, m := range admitted(a, sub, queue) {
		mine := slices.Concat(own, m.except)
		if s, ok := subject.WitnessOutside(m.pattern, slices.Concat(mine, covering)); ok {
			return s, true
		}
		if s, ok := within(m.pattern, withheld, mine); ok {
			return s, true
		}
		if s, ok := within(m.pattern, excepted, slices.Concat(mine, plain)); ok {
			return s, true
		}
	}
	return "", false
}

// within returns a subject of p that matches a pattern in set and no pattern in except.
func within(p subject.Pattern, set, except []subject.Pattern) (string, bool) {
	for _, q := range set {
		if hit, ok := subject.Intersect(p, q); ok {
			if s, ok := subject.WitnessOutside(hit, except); ok {
				return s, true
			}
		}
	}
	return "", false
}

// admitted returns the patterns of a list that admit an operation with a queue. A final "*" of a subscribe entry is widened, as on the
// server.
func admitted(l *subject.List, sub bool, queue string) []allowed {
	if len(l.Allow) == 0 && !l.AllowNone {
		return []allowed{{pattern: ">"}}
	}
	withheld := denies(l, sub, queue)
	var out []allowed
	for _, e := range l.Allow {
		switch {
		case !sub && e.Queue != "", // the server treats this as an invalid subject
			sub && queue == "" && e.Queue != "",
			sub && e.Queue != "" && !subject.Covers(subject.Pattern(e.Queue), subject.Pattern(queue)):
			continue
		}
		p := allowed{pattern: e.Pattern}
		if wide := subject.Widen(e.Pattern); sub && !denied(wide, withheld) {
			p.pattern = wide
		}
		if sub && e.Queue == "" && queue != "" {
			var none bool
			if p.except, none = restrictions(l, e.Pattern, p.pattern); none {
				continue
			}
		}
		out = append(out, p)
	}
	return out
}

// restrictions returns the queue entries that restrict a plain entry: a subscription that matches a queue entry must use that queue. all is
// true if a queue entry covers the plain entry, which then admits no queue. If a queue entry matches the literal text of an entry that ends
// in ">", only longer subjects can be subscribed to.
func restrictions(l *subject.List, plain, wide subject.Pattern) (except []subject.Pattern, all bool) {
	for _, e := range l.Allow {
		switch {
		case e.Queue == "":
		case subject.Covers(e.Pattern, plain):
			return nil, true
		case e.Pattern.Matches(string(wide)):
			except = append(except, e.Pattern)
		}
	}
	return except, false
}

// denied reports whether a deny refuses a SUB of exactly this text.
func denied(text subject.Pattern, withheld []subject.Pattern) bool {
	return slices.ContainsFunc(withheld, func(d subject.Pattern) bool { return d.Matches(string(text)) })
}

// denies returns the deny patterns of a list that apply to an operation with a queue.
func denies(l *subject.List, sub bool, queue string) []subject.Pattern {
	var out []subject.Pattern
	for _, e := range l.Deny {
		if e.Queue == "" || !sub || queue != "" && subject.Covers(subject.Pattern(e.Queue), subject.Pattern(queue)) {
			out = append(out, e.Pattern)
		}
	}
	return out
}
