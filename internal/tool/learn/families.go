package learn

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// A family is all subjects with one first token. Where an account's subjects share their first tokens, its root, it is the token after them.

// mention is a subject that somebody in an account uses.
type mention struct {
	by     string // a profile or a stream; "" for the recording
	tokens []string
}

// findRoot sets p.root to the first tokens that most subjects in the program's account share. Only a profile with at_most needs them.
func (l *learner) findRoot(p *program) {
	if p.ceiling == nil {
		return
	}
	if !l.Coarse && contract.IsCoarse(l.policy.Contract, p.Profile) {
		p.coarse = p.perms
	}
	var all []mention
	add := func(by, text string) {
		text, _, _ = strings.Cut(text, " ")
		if text != "" && !strings.ContainsAny(text[:1], "$_*>{") {
			all = append(all, mention{by, strings.Split(text, ".")})
		}
	}
	l.policy.mentions(p.Profile, add)
	for _, n := range p.needs {
		for _, text := range n.Stores {
			add("stream "+n.call.Stream, text)
		}
	}
	recorded := slice.Filter(p.needs, func(n *need) bool { return n.Kind == record.Publish || n.Kind == record.Subscribe })
	for _, text := range sorted.Set(slice.Map(recorded, func(n *need) string { return n.call.Subject })) {
		add("", text)
	}
	p.root = rootOf(all)
	p.stated = map[string]bool{}
	for _, m := range slice.Filter(all, func(m mention) bool { return m.by != "" && p.inRoot(m.tokens) }) {
		p.stated[m.tokens[len(p.root)]] = true
	}
}

// mentions reports the subjects that the policy has in the account of a profile, without that profile's own lines.
func (p *Policy) mentions(profile string, add func(by, text string)) {
	c := p.Contract
	home := c.Profiles[profile].Home
	access := func(by string, a contract.Access) {
		for _, text := range sorted.Set(a.Publish.Allow, a.Publish.Deny, a.Subscribe.Allow, a.Subscribe.Deny) {
			add(by, text)
		}
	}
	for _, f := range slice.Filter(contract.AsFound(c), func(f contract.Found) bool { return f.Account == home }) {
		access(f.Profile, f.Access)
	}
	for _, other := range slice.Filter(sorted.Values(c.Profiles), func(other *contract.Profile) bool { return other.Home == home }) {
		if ceiling := contract.CeilingOf(other); ceiling != nil {
			access(other.Name, ceiling.Access)
		}
		for row := range c.RowsOf(other.Name) {
			plain := slices.Contains([]contract.OpKind{contract.OpPublish, contract.OpSubscribe, contract.OpServe}, row.Op.Kind)
			if plain && other.Name != profile {
				add(other.Name, row.Op.Subject.Source)
			}
		}
	}
	for _, r := range slice.Filter(sorted.Values(c.Resources), func(r *contract.Resource) bool { return r.Home == home }) {
		for _, t := range r.Subjects {
			add("stream "+r.ID, t.Source)
		}
	}
}

// rootOf returns the first tokens that two thirds of the subjects share, up to where they part into families. It returns nil if the
// recording alone shares them and they do not part: the subjects of one family share a token too.
func rootOf(all []mention) (root []string) {
	total := len(all)
	for depth := 0; ; depth++ {
		longer := slice.Filter(all, func(m mention) bool { return len(m.tokens) > depth+1 && subject.IsToken(m.tokens[depth]) })
		byToken := slice.Group(longer, func(m mention) string { return m.tokens[depth] })
		all = slice.Filter(longer, func(m mention) bool { return 3*len(byToken[m.tokens[depth]]) >= 2*total })
		if len(all) == 0 {
			return root
		}
		next := branchesAt(all, depth+1)
		several := next.plain && len(sorted.Set(sorted.Keys(next.stated), sorted.Keys(next.recorded))) > 1
		switch shared := all[0].tokens[:depth+1]; {
		case len(next.stated) > 1, several && (root == nil || len(next.whole) > 0):
			return shared
		case !next.plain:
		case root == nil && len(next.whole)+len(next.stated) > 0, len(next.whole) > 1: // one family so far, and the policy shares its beginning
			root = shared
		}
	}
}

// branches are the words that follow a common beginning.
type branches struct {
	stated, recorded map[string]bool
	whole            map[string]bool // the profiles that have everything below that beginning
	// A word that only the recording has may as well be an id. All are plain if none has a digit, is the last token, or has the same
	// subjects below it as another, and if neither a stream nor a "*" in the policy treats all alike.
	plain bool
}

func branchesAt(all []mention, i int) branches {
	b := branches{stated: map[string]bool{}, recorded: map[string]bool{}, whole: map[string]bool{}, plain: true}
	wordOf := map[string]string{} // by what follows it
	for _, m := range all {
		word, rest := m.tokens[i], strings.Join(m.tokens[i+1:], ".")
		switch {
		case m.by == "":
			recurs := strings.Trim(rest, "*.>") != "" && wordOf[rest] != "" && wordOf[rest] != word
			b.plain = b.plain && (b.stated[word] || rest != "" && !recurs && isPlainWord(word))
			b.recorded[word] = true
			wordOf[rest] = word
		case word == ">" && strings.HasPrefix(m.by, "stream "), word == "*":
			b.plain = false
		case word == ">":
			b.whole[m.by] = true
		case rest != "":
			b.stated[word] = true
		}
	}
	return b
}

func isPlainWord(token string) bool { return strings.Trim(token, letters+"-_") == "" }

func (p *program) inRoot(tokens []string) bool {
	return len(p.root) > 0 && len(tokens) > len(p.root) && slices.Equal(tokens[:len(p.root)], p.root)
}

// aboveFamilies reports whether a subject ends within the root, or has a wildcard there.
func (p *program) aboveFamilies(tokens []string) bool {
	n := p.sharedWithRoot(tokens)
	return n > 0 && !p.inRoot(tokens) && (n == len(tokens) || !subject.IsToken(tokens[n]))
}

func (p *program) sharedWithRoot(tokens []string) (n int) {
	for n < min(len(tokens), len(p.root)) && tokens[n] == p.root[n] {
		n++
	}
	return n
}

// head returns the first tokens of a subject, up to the one that names its family. What may be an id before that is a wildcard.
func (p *program) head(tokens []string) []string {
	tokens = slices.Clone(tokens)
	n := min(p.sharedWithRoot(tokens), len(tokens)-1)
	if p.inRoot(tokens) {
		if word := tokens[n]; word != ">" && !p.stated[word] && !isPlainWord(word) {
			tokens[n] = "*"
		}
	}
	for n < len(tokens)-1 && (tokens[n] == "*" || tokens[n] == "/") { // the second is the empty first level of an MQTT topic
		n++
	}
	return tokens[:n+1]
}

// namesFamily reports whether token i of a need is one that all subjects of its family have. first is where the subject or filter begins.
// Once a use line states the families, it decides, so that no fine line reaches beyond it.
func (p *program) namesFamily(n *need, first, i int) bool {
	if p.coarse != nil && first == 0 {
		return i == 0 || !decide(p.coarse, n.dir, withStar(n.Subject, i), n.Queue).Allowed
	}
	head := p.head(strings.Split(n.Subject, ".")[first:])
	return i == first || i-first < len(head) && head[i-first] != "*"
}

var serverTrees = []string{"$JS", "$SYS", "$KV", "$O", "$MQTT"}

// family returns the patterns for the family of a subject. The subjects of the server have none.
func (p *program) family(subj string) []string {
	tokens := strings.Split(subj, ".")
	first := p.head(tokens)
	head := strings.Join(first, ".")
	switch {
	case slices.Contains(serverTrees, tokens[0]), tokens[0] == "*", p.aboveFamilies(tokens):
		return []string{subj}
	case !subject.IsToken(first[len(first)-1]):
		return []string{head}
	case len(first) == len(tokens):
		return []string{head, head + ".>"}
	}
	return []string{head + ".>"}
}
