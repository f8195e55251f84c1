package learn

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// useStores grants the ordinary use of each store that the program has named.
func (l *learner) useStores(p *program) {
	places, byPlace := p.byPlace()
	monitors := sends(p.needs, jsmodel.ConsumerNames, jsmodel.ConsumerList)
	for _, at := range places {
		needs, st := byPlace[at], storeNamed(at.stream)
		reads := func(n *need) bool {
			r := n.request()
			return n.isAck() || n.isFlow() || slices.Contains(jsmodel.Reading, r) && !(monitors && r.Does(jsmodel.Inspects))
		}
		// A library reads a key when a write conflicts, and a program fills the bucket that it has created.
		writes := slices.ContainsFunc(needs, func(n *need) bool { return n.is("kv put", "kv add", "object put", "object add") })
		var do []string
		if writes || slices.ContainsFunc(needs, reads) {
			do = append(do, "read")
		}
		if writes {
			do = append(do, "write")
		}
		if l.mayOwn(p, needs) {
			do = append(do, "create")
		}
		value := "{" + strings.TrimSuffix(st.section, "s") + ": " + scalar(st.name) + "}"
		if at.root != subject.API {
			value = withField(value, "domain: "+scalar(strings.Split(at.root, ".")[1]))
		}
		if do != nil {
			l.use(p, withField(value, "do: "+list(do)), needs...)
		} else if sends(needs, jsmodel.StreamInfo) {
			l.use(p, value, needs...)
		}
	}
}

// useFamilies grants the family of each other subject. A subscriber may also answer, even if no request has come in this run.
func (l *learner) useFamilies(p *program) {
	byLine := map[string][]*need{}
	for _, n := range slice.Filter(p.needs, func(n *need) bool { return n.left == nil }) {
		family := p.family(n.Subject)
		if family[0] == n.Subject && n.admittedBy(p.perms) && len(family) == 1 {
			continue
		}
		n.screen()
		familyHelps := family[0] != n.Subject && holdable(family[0])
		if n.left != nil && !familyHelps {
			continue
		}
		if n.dir == subject.Pub && n.isJetStream() {
			family[0] = openEnd(family[0])
		}
		line := "{" + n.dir.Verb() + ": " + oneOrMore(slice.Map(family, p.Values.subject)) + "}"
		byLine[line] = append(byLine[line], n)
	}
	for _, line := range sorted.Keys(byLine) {
		l.use(p, line, byLine[line]...)
	}
	if root := strings.Join(p.root, "."); slices.ContainsFunc(p.needs, func(n *need) bool { return p.inRoot(strings.Split(n.Subject, ".")) }) {
		l.note("most subjects begin with %s, so the next word names a family; if that word can change, write %[1]s.> in use", root)
	}
	if slices.ContainsFunc(p.needs, p.mayServe) {
		l.use(p, sharedAnswers)
	}
}

// mayServe reports whether a need is a subscription on which the user could answer requests. An MQTT client cannot.
func (p *program) mayServe(n *need) bool {
	if n.Kind != record.Subscribe || p.ceiling == nil {
		return false
	}
	may := p.ceiling.Permissions()
	_, answers := may.MaySome(subject.Pub, subject.Inbox+".>")
	native := func(via string) bool { return !strings.HasPrefix(via, contract.ViaMQTT) }
	return answers && (p.login.Types == nil || slices.ContainsFunc(p.login.Types, native))
}

// sharedAnswers is written even if the requests of some profile grant it too, because those can go away.
const sharedAnswers = "{publish: " + subject.Inbox + ".>}"

// use adds an item to the use line, if it grants something new.
func (l *learner) use(p *program, value string, needs ...*need) {
	d, err := l.try(p, proposal{key: contract.KeyUse, value: value})
	if err != nil {
		for _, n := range p.missing(needs) {
			n.left = problem.From(err)[0]
		}
		return
	}
	item := contract.Statement{Section: "profiles", Name: p.Profile, Key: contract.KeyUse, Value: value}
	stated := slices.Contains(l.policy.Contract.Statements, item)
	if value == sharedAnswers && !stated || !slices.Equal(slices.Collect(d.perms.Written()), slices.Collect(p.perms.Written())) {
		l.keep(p, d)
	}
}

// Loose says what a profile with a use line may still do.
type Loose struct {
	Profile string   `json:"profile"`
	May     []string `json:"may"`
}

// describeLoose reads the compiled permissions, so that it says nothing which the ceiling refuses.
func (l *learner) describeLoose(p *program, may *subject.Permissions) {
	described := slices.ContainsFunc(l.result.Loose, func(x Loose) bool { return x.Profile == p.Profile })
	if described || !contract.IsCoarse(l.policy.Contract, p.Profile) {
		return
	}
	const shown = 20
	names := map[string][]string{} // by the sentence that they complete
	for g := range may.Allows(subject.Pub, subject.Sub) {
		if !may.CanReach(g, ">") {
			continue
		}
		for _, u := range jsmodel.Uses(may, g, jsmodel.Query{Effects: jsmodel.AnyEffect}) {
			names[powers[u.Request]] = append(names[powers[u.Request]], storeNamed(u.Stream).name)
		}
		sentence, name := subjectPower(g, p.Profile)
		names[sentence] = append(names[sentence], name)
	}
	delete(names, "")
	out := Loose{Profile: p.Profile, May: []string{}}
	for _, sentence := range sorted.Keys(names) {
		out.May = append(out.May, strings.Replace(sentence, "%s", textfmt.Some(sorted.Set(names[sentence]), shown), 1))
	}
	if p.ceiling.Responses {
		out.May = append(out.May, "answer on any subject that a requester names, by allow_responses")
	}
	l.result.Loose = append(l.result.Loose, out)
}

// powers says what the requests mean that reach further than their name suggests.
var powers = map[*jsmodel.Request]string{
	jsmodel.CreateFiltered: readsWhole,
	jsmodel.CreateUnnamed:  readsWhole,
	jsmodel.CreateStream:   "create %s while missing, even as a copy of another stream",
	jsmodel.UpdateStream:   "update %s, and so copy any other stream of the account",
	jsmodel.DeleteStream:   "delete %s",
	jsmodel.PurgeStream:    "purge %s",
	jsmodel.StreamNames:    "list the names of all streams",
}

const readsWhole = "read %s, and use, change or delete the consumers that other programs have there"

// subjectPower returns the sentence for a grant outside the JetStream API, or "".
func subjectPower(g subject.Grant, profile string) (sentence, name string) {
	switch first := g.Pattern.Tokens()[0]; {
	case first == "$JS" && g.Dir == subject.Pub, first == subject.Inbox+"_"+profile, g.Pattern.IsLiteral():
		return "", ""
	case first == subject.Inbox && g.Dir == subject.Pub:
		return "send answers, asked for or not, to every client without an inbox prefix", ""
	case first == subject.Inbox:
		return "read the answers and stored messages that clients without an inbox prefix get", ""
	case (first == "$KV" || first == "$O") && g.Dir == subject.Pub:
		return "write to %s, and erase all that is in it", g.Pattern.Tokens()[1]
	}
	return g.Dir.Verb() + " to all of %s, whoever else uses it", string(g.Pattern)
}
