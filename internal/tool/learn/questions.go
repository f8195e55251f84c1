package learn

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// The topics of questions.
const (
	Words   = "words"
	Acks    = "acks"
	Create  = "create"
	Refused = "refused"
	Waive   = "waive"
	Keys    = "keys"
)

// Question is a choice between a narrow and a wide grant. Yes is the wide one.
type Question struct{ Topic, Profile, Text string }

// Answer is the answer to a question.
type Answer int

// The answers. Unanswered counts as No, and leaves the question in the file.
const (
	Unanswered Answer = iota
	No
	Yes
)

// fewWords is how many different values of one token get their own lines before learn asks about a wildcard. Under a ceiling nobody is
// asked, so more are listed.
const (
	fewWords    = 8
	listedWords = 64
)

// confirm reports whether the answer to a question is yes. Under a ceiling it is, because the user only keeps a right. What a server has
// refused, though, the user does not have now.
func (l *learner) confirm(p *program, topic, format string, args ...any) bool {
	yes := topic != Words || !l.onlyWords
	if p.ceiling == nil || topic == Refused {
		yes = l.ask(Question{topic, p.Profile, fmt.Sprintf(format, args...)})
	}
	l.widened = l.widened || yes && topic == Words
	return yes
}

// ask asks each question once.
func (l *learner) ask(q Question) bool {
	answer, asked := l.answers[q]
	if !asked && len(l.answers) < maxQuestions {
		answer = l.Ask(q)
		if l.answers[q] = answer; answer == Unanswered {
			l.result.Questions = append(l.result.Questions, q)
		}
	}
	return answer == Yes
}

// askGrants asks before two broad grants: acknowledging on a consumer without a durable name, and creating or updating a store.
func (l *learner) askGrants(p *program) {
	for _, n := range p.open() {
		switch st := n.store(); {
		case n.isAck() && n.call.Consumer == "*":
			n.comment = "reaches every consumer of the stream; not needed with a durable name"
			if !l.confirm(p, Acks, "acknowledges on a consumer without a durable name. Grant that for every consumer of %s?", st.name) {
				n.leave("the grant would reach every consumer of "+st.name, "give the consumer a durable name, or add --grant acks")
			}
		case n.configuresStore():
			n.comment = "can also copy any other stream of the account into it"
			if n.request() == jsmodel.CreateStream {
				n.comment = "while it is missing, it could be created as a copy of another stream"
			}
			if !l.confirm(p, Create, "creates or updates %s, which apply can do. Allow it, although it could then copy any stream?", st.name) {
				n.leave("creating and updating "+st.name+" is left to apply", "remove the call from the program, or add --grant create")
				l.propose(p, proposal{store: st, needs: []*need{n}, declareOnly: true})
			}
		}
	}
}

// variable reports whether token i may become a wildcard. Those that name the family of a subject never do.
func (p *program) variable(n *need, tokens []string, i int) bool {
	first := n.dataStart()
	if i >= len(tokens) || i < first {
		return false
	}
	if n.call.Key == "" && p.namesFamily(n, first, i) {
		return false
	}
	ofProgram := n.store().name != "" || !strings.HasPrefix(n.Subject, "$")
	return ofProgram && tokens[i] != ">" && !p.Values.has(tokens[i])
}

func withStar(subj string, i int) string {
	tokens := strings.Split(subj, ".")
	tokens[i] = "*"
	return strings.Join(tokens, ".")
}

// widen gives a need a subject with more wildcards. For a subscription, it also updates the replies that refer to it.
func (p *program) widen(n *need, wide, comment string) {
	if n.Kind == record.Subscribe {
		for _, reply := range slice.Filter(p.needs, func(r *need) bool { return r.Served.Subject == n.Subject }) {
			reply.Served.Subject = wide
		}
	}
	if n.Kind != record.Publish && n.Inbox != "" {
		n.Inbox, _, _ = strings.Cut(strings.TrimSuffix(wide, ".>"), ".*")
	}
	n.Subject, n.comment = wide, comment
	n.recognise()
}

// askWords asks about each token position at which the program used many different values, in subjects of the same length.
func (l *learner) askWords(p *program) {
	open := p.open()
	for i := 1; i < 2*compile.MaxSubjectTokens; i++ {
		places := map[string][]*need{}
		for _, n := range open {
			if tokens := strings.Split(n.Subject, "."); n.left == nil && p.variable(n, tokens, i) && (tokens[i] != "*" || n.many(i)) {
				place := n.dir.Verb() + " " + strings.Join(tokens[:i], ".") + "\n" + strconv.Itoa(len(tokens))
				places[place] = append(places[place], n)
			}
		}
		for _, key := range sorted.Keys(places) {
			place, _, _ := strings.Cut(key, "\n")
			l.askPlace(p, place, places[key], i)
		}
	}
}

// many reports whether token i was folded because it had too many values to record.
func (n *need) many(i int) bool {
	return slices.Contains(n.Folds, record.Fold{Token: i, Was: record.Many})
}

func (l *learner) askPlace(p *program, place string, needs []*need, i int) {
	words := map[string]bool{}
	for _, n := range needs {
		words[strings.Split(n.Subject, ".")[i]] = true
	}
	some := textfmt.Some(sorted.Keys(words), 3)
	if words["*"] {
		some = "too many to list"
	} else if len(words) <= fewWords || p.ceiling != nil && len(words) <= listedWords {
		return
	}
	wide := l.confirm(p, Words, "uses many words in %s.* (%s). Grant any word there?", place, some)
	for _, n := range needs {
		if wide {
			p.widen(n, withStar(n.Subject, i), "* was one of many words: "+some)
		} else if words["*"] {
			n.bar("there are too many words in "+place+".* to list them", "add --grant words")
		}
	}
}

// askRefused asks about each operation that a server refused.
func (l *learner) askRefused(p *program) {
	if !l.AskRefused {
		return
	}
	// A subject has several needs if it was used with and without a reply, and only one of them counts the refusals.
	refused := map[string]bool{}
	words := func(n *need) string { return n.dir.Verb() + " " + n.Subject }
	for _, n := range p.needs {
		if n.Refused > 0 {
			refused[words(n)+" "+n.Queue] = true
		}
	}
	for _, n := range p.open() {
		if refused[words(n)+" "+n.Queue] && !l.confirm(p, Refused, "tried to %s, which the server refused. Grant it?", words(n)) {
			n.bar("the server refused it, perhaps rightly", "if the program should do this, add --grant refused")
		}
	}
}
