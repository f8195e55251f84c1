package learn

import (
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// keepNumbers takes back the wildcard for a number that had one value in this run: it may name a tenant or a version. A date changes later
// than any second run, so this year and the numbers after it keep their wildcards.
func (l *learner) keepNumbers(p *program) {
	if l.AnyWord && !l.onlyWords {
		return
	}
	year := strconv.Itoa(l.Now.Year())
	dated := func(token string) bool { return !l.Now.IsZero() && strings.HasPrefix(token, year) && len(token)%2 == 0 }
	for _, n := range p.needs {
		tokens := strings.Split(n.Subject, ".")
		sent := strings.Split(n.Example, ".")
		if len(n.Folds) == 0 || len(tokens) != len(sent) {
			continue
		}
		var kept []string
		date := slices.IndexFunc(sent, dated)
		n.Folds = slice.Filter(n.Folds, func(f record.Fold) bool {
			constant := f.Was == record.Number && n.Varied&record.TokenBit(f.Token) == 0 && (date < 0 || f.Token < date)
			if constant {
				tokens[f.Token] = sent[f.Token]
				kept = append(kept, sent[f.Token])
			}
			return !constant
		})
		if kept != nil {
			p.widen(n, strings.Join(tokens, "."), "write * for "+strings.Join(kept, " or ")+" if that can change")
		}
	}
}

// hasHost reports whether a word has the name of the programs' machine, on which two runs there agree.
func (l *learner) hasHost(word string) bool {
	dashed := func(text string) string { return "-" + strings.ToLower(strings.ReplaceAll(text, "_", "-")) + "-" }
	host, _, _ := strings.Cut(l.Host, ".")
	return host != "" && strings.Contains(dashed(word), dashed(host))
}

var (
	number       = lazy.Regexp(`[0-9]+`)
	serialSuffix = lazy.Regexp(`[-_][0-9]{3,}$|[0-9]{5,}$`)
)

// isSerial reports whether a word ends in a long number, or has digits in many places, as the name of a pod does. That is only a guess
// that it names one process, so it needs [Options.AnyWord].
func (l *learner) isSerial(word string) bool {
	if !l.AnyWord || l.onlyWords {
		return false
	}
	scattered := len(word) >= 10 && len(number().FindAllString(word, 4)) == 4
	return scattered || serialSuffix().MatchString(word)
}

// askHost asks about each word that has the name of the machine, or a serial number.
func (l *learner) askHost(p *program) {
	for _, n := range p.open() {
		tokens := strings.Split(n.Subject, ".")
		for i, token := range tokens {
			var sign string
			switch {
			case !p.variable(n, tokens, i):
				continue
			case l.hasHost(token):
				sign = "the name of this host"
			case l.isSerial(token) && n.Kind != record.Reply:
				sign = "a serial number"
			default:
				continue
			}
			if l.confirm(p, Words, "uses the word %s, which has %s. Grant any word in its place?", token, sign) {
				p.widen(n, withStar(n.Subject, i), "* was "+token+", which has "+sign)
				n.differs = true
			}
		}
	}
}

func (l *learner) askPeers(p *program) {
	for _, n := range slice.Filter(p.open(), func(n *need) bool { return n.differs }) {
		l.askPeer(p, n)
	}
}

// askPeer looks at a subscription of one instance, A.*. If the program also calls all instances on A, it probably answers one on A.*, but
// only after an instance has started later than itself.
func (l *learner) askPeer(p *program, own *need) {
	all, ok := strings.CutSuffix(own.Subject, ".*")
	if !ok || own.Kind != record.Subscribe || !slices.ContainsFunc(p.needs, func(n *need) bool { return n.is("publish") && n.Subject == all }) {
		return
	}
	n := &need{Operation: record.Operation{Kind: record.Publish, Subject: own.Subject, Example: own.Example}, dir: subject.Pub,
		expected: true, comment: "not seen in this run: it addresses another instance"}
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
			n.starred = n.Subject
			p.widen(n, string(own), "the server cannot limit a final * beside longer subjects")
		}
	}
}

// queues returns the queue groups in which the program subscribes to a subject. It returns nil unless each of its subscriptions there has a
// group with a fixed name.
func (l *learner) queues(p *program, subj string) (names []string) {
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Subscribe && n.Subject == subj }) {
		varies := func(word string) bool { return record.Classify(word) != "" || l.hasHost(word) || l.isSerial(word) }
		if n.Queue == "" || !writable(n.Queue) || strings.ContainsAny(n.Queue, "*>") || slices.ContainsFunc(strings.Split(n.Queue, "."), varies) {
			return nil
		}
		if p.reservesQueues(n) {
			return nil
		}
		names = slice.AppendNew(names, n.Queue)
	}
	return names
}
