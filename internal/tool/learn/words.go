package learn

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

var (
	number       = lazy.Regexp(`[0-9]+`)
	serialSuffix = lazy.Regexp(`[-_][0-9]{3,}$|[0-9]{5,}$`)
)

// namesInstance reports whether a token looks like the name of one process: it has the host's name, ends in a long number, or has digits in
// several places, as the name of a pod does. A long number has five digits, or three after "-" or "_". Several places are four, in a token
// of ten or more characters.
func (l *learner) namesInstance(token string) bool {
	dashed := func(text string) string { return "-" + strings.ToLower(strings.ReplaceAll(text, "_", "-")) + "-" }
	host, _, _ := strings.Cut(l.Host, ".")
	return host != "" && strings.Contains(dashed(token), dashed(host)) || serialSuffix().MatchString(token) ||
		len(token) >= 10 && len(number().FindAllString(token, 4)) > 3
}

// askInstances asks about tokens that will probably differ in the next run. Tokens that differ only in their digits share a question.
func (l *learner) askInstances(p *program) {
	examples := map[string]string{}
	for _, n := range p.open() {
		tokens := strings.Split(n.Subject, ".")
		for i, token := range tokens {
			if n.Kind == record.Reply || !p.variable(n, tokens, i) || !l.namesInstance(token) {
				continue
			}
			shape := number().ReplaceAllString(token, "N")
			if examples[shape] == "" {
				examples[shape] = n.dir.Verb() + " " + withStar(n.Subject, i)
			}
			if l.confirm(p, Words, "uses a word like %s, which may change from run to run, as in %s. Grant any word there?", shape, examples[shape]) {
				p.widen(n, withStar(n.Subject, i), "* was "+token)
				l.askPeers(p, n)
			}
		}
	}
}

// askPeers looks at a subscription of one instance, A.*. If the program also calls all instances on A, it probably answers one on A.*, but
// only after an instance has started later than itself.
func (l *learner) askPeers(p *program, own *need) {
	all, ok := strings.CutSuffix(own.Subject, ".*")
	if !ok || own.Kind != record.Subscribe || !slices.ContainsFunc(p.needs, func(n *need) bool { return n.is("publish") && n.Subject == all }) {
		return
	}
	n := &need{Operation: record.Operation{Kind: record.Publish, Subject: own.Subject, Example: own.Example}, dir: subject.Pub,
		comment: "not seen in this run: it addresses another instance"}
	seen := slices.ContainsFunc(p.needs, func(o *need) bool { return o.dir == subject.Pub && subject.Pattern(n.Subject).Matches(o.Example) })
	if !seen && !n.admittedBy(p.perms) &&
		l.confirm(p, Words, "calls all instances on %s, and may answer a single one later. Grant publish %s?", all, n.Subject) {
		n.recognise()
		p.needs = append(p.needs, n)
	}
}

// openEnds replaces the final * of a subscription by >, if the program subscribes to longer subjects too. The deny that keeps a final * to
// one token would block those.
func (l *learner) openEnds(p *program) {
	var all []subject.Pattern
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Subscribe && n.left == nil }) {
		all = append(all, subject.Widen(subject.Pattern(n.Subject)))
	}
	for g := range p.perms.Allows(subject.Sub) {
		all = append(all, subject.Widen(g.Pattern))
	}
	for _, n := range p.open() {
		own := subject.Pattern(openEnd(n.Subject))
		blocked := func(other subject.Pattern) bool {
			return other != own && subject.Overlaps(other, subject.Pattern(n.Subject+".>"))
		}
		if n.Kind == record.Subscribe && n.Subject[0] != '$' && strings.HasSuffix(n.Subject, ".*") && slices.ContainsFunc(all, blocked) {
			p.widen(n, string(own), "the server cannot limit a final * beside longer subjects")
		}
	}
}

// queues returns the queue groups in which the program subscribes to a subject. It returns nil unless each of its subscriptions there has a
// group with a fixed name.
func (l *learner) queues(p *program, subj string) (names []string) {
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Subscribe && n.Subject == subj }) {
		varies := func(word string) bool { return record.Classify(word) != "" || l.namesInstance(word) }
		if n.Queue == "" || !writable(n.Queue) || strings.ContainsAny(n.Queue, "*>") || slices.ContainsFunc(strings.Split(n.Queue, "."), varies) {
			return nil
		}
		names = slice.AppendNew(names, n.Queue)
	}
	return names
}
