package learn

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// comparison sets this run of one profile, with one set of values, against its earlier runs.
type comparison struct {
	*program // a copy of the first, with the needs of all and of the earlier runs

	programs     []*program
	now, earlier []*need
	late         []*need // those of earlier that came on top of the first run, and only once
	counts       map[string]int
	varying      map[string]bool // the words that have differed
	stale        [][2]string     // the lines that were written for such a word
}

// compareRuns turns the tokens that differ from earlier runs into wildcards, and removes the lines that this outdates.
func (l *learner) compareRuns() error {
	l.comparisons = map[string]*comparison{}
	groups := slice.Group(l.programs, func(p *program) string { return strings.Join(append([]string{p.Profile}, p.Values.pairs()...), " ") })
	for _, key := range sorted.Keys(groups) {
		c, err := l.compare(groups[key], l.Earlier.Profiles[key])
		if err == nil {
			err = l.dropOutdated(c)
		}
		if err != nil {
			return err
		}
		l.comparisons[key] = c
	}
	return nil
}

func (l *learner) compare(programs []*program, h *history) (*comparison, error) {
	c := &comparison{program: new(*programs[0]), programs: programs, counts: map[string]int{}, varying: map[string]bool{}}
	if h == nil || l.old.profile(c.Profile) == nil {
		h = &history{}
	}
	fine, err := l.withoutUse(c.program)
	if err != nil {
		return nil, err
	}
	for _, p := range programs {
		for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.left == nil }) {
			n.exact = n.exact && fine == c.perms
			n.Learned = !n.admittedBy(fine) && !(l.AskRefused && n.Refused > 0)
			c.now = append(c.now, n)
			c.counts[n.recorded] += n.Count
		}
	}
	// What the policy no longer grants, somebody has taken away.
	c.earlier = slice.Filter(slice.Map(h.Operations, remembered.need), func(n *need) bool { return n.admittedBy(c.perms) })
	c.needs = slices.Concat(c.now, c.earlier)
	c.late = slice.Filter(c.earlier, func(e *need) bool { return c.ceiling != nil && e.Late && !e.Confirmed })
	added, gone := c.match(c.rereads(l.Source, h))
	if c.coarse != nil { // a wildcard must not reach beyond the use line
		added = slice.Filter(added, func(n *need) bool { return n.admittedBy(c.perms) })
	}
	if l.partial { // a failed run does other things, but it may have failed because its new id was refused
		added = slice.Filter(added, func(n *need) bool { return n.Refused > 0 })
	}
	switch {
	case l.onlyWords:
	case c.ceiling != nil || l.AnyWord:
		c.pair(added, gone, math.MaxInt)
	case h.Command == l.Source.Command: // a wildcard is a gain here, and subjects that differ in more may be other work
		c.pair(added, gone, 1)
	}
	l.widened = l.widened || len(c.varying) > 0
	return c, nil
}

// withoutUse returns what the profile's other lines grant.
func (l *learner) withoutUse(p *program) (*subject.Permissions, error) {
	if !contract.IsCoarse(l.policy.Contract, p.Profile) {
		return p.perms, nil
	}
	data, err := policyfiles.Edit(l.policy.Files, []string{"profiles", p.Profile, contract.KeyUse}, yamledit.Delete)
	if err != nil {
		return nil, err
	}
	policy, err := l.changed(data)
	if err != nil {
		return nil, err
	}
	return policy.granted(p.Role)
}

// rereads returns a test for the needs that only come from reading the last run's log again, which may have grown since.
func (c *comparison) rereads(source Source, h *history) func(*need) bool {
	same := source.Log != "" && source.Log == h.Log
	for operation, count := range h.Counts {
		same = same && c.counts[operation] >= count
	}
	return func(n *need) bool { return same && c.counts[n.recorded] == h.Counts[n.recorded] }
}

// match confirms the needs that an earlier run has had too. It returns those of this run alone, and those of the earlier runs alone.
func (c *comparison) match(reread func(*need) bool) (added, gone []*need) {
	var index subject.Table[*need]
	stores := map[string]bool{"": true}
	for _, e := range c.earlier {
		index.Add(e, subject.Pattern(e.Subject))
		stores[e.place().stream] = true
	}
	again := map[*need]bool{}
	for _, n := range c.now {
		same := slice.Filter(index.Covering(subject.Lenient(n.Subject)), func(e *need) bool {
			return e.shape() == n.shape() && (e.Queue == n.Queue || e.Queue == anyQueue && n.Queue != "")
		})
		if equal := slice.Filter(same, func(e *need) bool { return e.Subject == n.Subject }); len(equal) > 0 {
			same = equal
		}
		for _, e := range same {
			again[e] = again[e] || !reread(n)
			e.Confirmed = e.Confirmed || again[e]
			n.evidence = e.evidence
			n.Heard = n.Heard || e.Heard
			n.Queue = e.Queue
			if e.Subject != n.Subject && subject.Covers(subject.Pattern(e.Subject), subject.Lenient(n.Subject)) {
				c.widen(n, e.Subject, "as in an earlier run")
				n.differs = true
			}
		}
		switch {
		case len(same) > 0 && reread(n):
			gone = append(gone, n)
		case len(same) > 0:
		case len(c.earlier) > 0 && n.hasNoWords() && stores[n.place().stream]:
			n.Confirmed = true
		case n.Learned:
			n.Late = len(c.earlier) > 0
			added = append(added, n)
		}
	}
	return added, append(gone, slice.Filter(c.earlier, func(e *need) bool { return !again[e] })...)
}

// anyQueue is the queue of a need whose group has differed between runs.
const anyQueue = "*"

// shape is equal for needs that may be one operation with other words.
func (n *need) shape() [2]int { return [2]int{int(n.Kind), strings.Count(n.Subject, ".")} }

// hasNoWords reports whether the line for a need has no word of the program's choice, other than the name of a store.
func (n *need) hasNoWords() bool {
	ofAPI := n.dir == subject.Pub && n.isJetStream() && !subject.IsToken(n.call.Consumer) && strings.Trim(n.call.Key+n.call.Subject, "*.>") == ""
	return ofAPI || n.isFlow() || n.store().section == "objects" || n.Subject == subject.Inbox+".>"
}

// pair finds, for each need that is new in this run, the earlier one that differs least, and in at most some words.
func (c *comparison) pair(added, gone []*need, most int) {
	gone = slice.Filter(gone, func(e *need) bool { return e.Learned && !e.Confirmed })
	// Some ids outlive a run, and come again beside the new ones. A place that grows for the second time has such ids.
	grown := slice.Filter(c.late, func(e *need) bool { return e.Confirmed })
	candidates := slice.Group(slices.Concat(gone, grown), (*need).shape)
	places := map[*need][]int{}
	for _, n := range added[:min(len(added), maxRemembered)] {
		var nearest []*need
		var fewest []int
		for _, e := range candidates[n.shape()] {
			switch at, alike := c.differences(e, n); {
			case !alike || len(at) > most || e.Confirmed && len(at) > 1:
			case nearest == nil || len(at) < len(fewest):
				nearest = []*need{e}
				fewest = at
			case slices.Equal(at, fewest):
				nearest = append(nearest, e)
			}
		}
		for _, e := range nearest {
			places[e] = sorted.Set(places[e], fewest)
			places[n] = fewest
		}
	}
	for n, at := range places {
		for _, i := range at {
			c.varying[n.words()[i]] = true
		}
	}
	delete(c.varying, "*")
	for _, n := range slices.Concat(added, gone, slice.Filter(grown, func(e *need) bool { return places[e] != nil })) {
		c.generalize(n, places[n])
	}
}

// words returns the tokens of the subject, followed by the queue.
func (n *need) words() []string { return append(strings.Split(n.Subject, "."), n.Queue) }

// differences returns where the words of two needs of one shape differ, and whether they may vary there.
func (c *comparison) differences(a, b *need) (at []int, alike bool) {
	was := a.words()
	is := b.words()
	for i := range is {
		if was[i] != is[i] {
			at = append(at, i)
		}
	}
	if len(at) == 1 && c.coarse == nil && c.guessedFamily(a, at[0]) && c.guessedFamily(b, at[0]) {
		return at, true
	}
	fixed := func(i int) bool { return !c.mayVary(a, was, i) || !c.mayVary(b, is, i) }
	return at, at != nil && !slices.ContainsFunc(at, fixed)
}

// guessedFamily reports whether a word was taken for the name of a family although the policy does not have it. Two runs overrule that.
func (c *comparison) guessedFamily(n *need, i int) bool {
	tokens := strings.Split(n.call.Subject, ".")
	at := len(c.root)
	return c.inRoot(tokens) && i == n.dataStart()+at && tokens[at] != ">" && !c.stated[tokens[at]]
}

// mayVary reports whether the word at a position may become a wildcard. Unlike [program.variable], it also accepts queue
// groups, inboxes and consumer names, because two runs have shown that they differ.
func (c *comparison) mayVary(n *need, words []string, i int) bool {
	tokens := words[:len(words)-1]
	switch {
	case i == len(tokens):
		return n.Queue != ""
	case words[i] == ">" || c.Values.has(words[i]):
		return false
	case n.Kind == record.Reply || n.Kind == record.Inbox:
		return c.ceiling != nil && !c.namesFamily(n, 0, i)
	case words[0] == "$SRV":
		return i > 2
	case n.isJetStream() && i == record.ConsumerAt(tokens):
		return c.ceiling != nil && i > 0
	case strings.HasPrefix(words[0], "$") && !slices.Contains(serverTrees, words[0]):
		return i > 0
	}
	return c.variable(n, tokens, i)
}

// generalize puts a wildcard at some positions of a need, and wherever else it has a word that has varied.
func (c *comparison) generalize(n *need, at []int) {
	words := n.words()
	var seen []string
	for i, word := range words {
		if word != "*" && (slices.Contains(at, i) || c.varying[word] && c.mayVary(n, n.words(), i)) {
			words[i] = "*"
			seen = append(seen, word)
		}
	}
	n.Confirmed = n.Confirmed || at != nil || seen != nil
	if seen == nil {
		return
	}
	if n.Line[0] != "" {
		c.stale = slice.AppendNew(c.stale, n.Line)
	}
	n.Line = [2]string{}
	n.Queue = words[len(words)-1]
	wide := strings.Join(words[:len(words)-1], ".")
	if wide == n.Subject {
		n.comment = "its queue group differed between runs"
		return
	}
	c.widen(n, wide, "* differed between runs, and was "+strings.Join(seen, ", "))
	n.differs = true
}

// onlyEarlier returns the needs of earlier runs that this run does not have.
func (c *comparison) onlyEarlier() []*need {
	now := slice.Group(c.now, (*need).identity)
	return slice.Filter(c.earlier, func(e *need) bool { return now[e.identity()] == nil })
}

func (n *need) identity() [5]string {
	return [5]string{kinds[n.Kind], n.Subject, n.Queue, n.Served.Subject, n.call.Op}
}

func unconfirmed(needs []*need) (operations []string) {
	for _, n := range needs {
		if n.Learned && !n.Confirmed && !n.barred && holdable(n.Subject) {
			operations = append(operations, n.dir.Verb()+" "+n.Subject)
		}
	}
	return sorted.Set(operations)
}

// Doubt names the operations of a profile that only one run has had.
type Doubt struct {
	Profile    string   `json:"profile"`
	Operations []string `json:"operations"`
}

// rememberRuns puts this run into the result, for the next one.
func (l *learner) rememberRuns() {
	l.result.Runs.Profiles = map[string]*history{}
	maps.Copy(l.result.Runs.Profiles, l.Earlier.Profiles)
	for _, key := range sorted.Keys(l.comparisons) {
		c, h := l.comparisons[key], &history{Source: l.Source, Counts: map[string]int{}}
		for _, n := range slice.Filter(c.needs, func(n *need) bool { return n.starred != "" }) {
			c.widen(n, n.starred, "") // the next run subscribes with the * again
		}
		earlier := c.onlyEarlier()
		known := map[[5]string]int{}
		for _, n := range slices.Concat(c.now, earlier) {
			r := n.remembered()
			at, twice := known[n.identity()]
			switch {
			case r.invalid() || n.barred || len(h.Operations) == maxRemembered:
				continue
			case twice:
				h.Operations[at].Line = cmp.Or(h.Operations[at].Line, r.Line)
			default:
				known[n.identity()] = len(h.Operations)
				h.Operations = append(h.Operations, r)
			}
			if h.Log != "" && c.counts[n.recorded] > 0 && holdable(strings.ReplaceAll(n.recorded, " ", ".")) {
				h.Counts[n.recorded] = c.counts[n.recorded]
			}
		}
		l.result.Runs.Profiles[key] = h
		once := unconfirmed(slices.Concat(c.now, slices.DeleteFunc(earlier, (*need).hasNoWords)))
		if once != nil && !l.Coarse {
			l.result.Unconfirmed = append(l.result.Unconfirmed, Doubt{c.Profile, once})
		}
	}
}
