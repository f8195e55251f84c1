package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// phrase is a subject, a filter or a key as a policy writes it.
type phrase struct {
	at     source.Node
	text   string
	params []string        // the placeholders, in order and without duplicates
	reach  subject.Pattern // covers the phrase for all placeholder values

	literal bool // written as {literal: TEXT}
}

// longForm returns the phrase as the value of a row.
func (s phrase) longForm() any {
	if s.literal {
		return source.Object{contract.LiteralKey: s.text}
	}
	return s.text
}

func (s phrase) beginsWithPlaceholder() bool { return !s.literal && s.text[0] == '{' }

// fail reports an error that begins with the key and the phrase, such as `publish "a b" holds a space`. It returns false.
func (s phrase) fail(what, hint string) bool {
	s.at.Reject(fmt.Sprintf("%s %q %s", s.at.Name(), s.text, what), hint)
	return false
}

func (s phrase) overlaps(p subject.Pattern) bool { return subject.Overlaps(s.reach, p) }

func (s phrase) firstToken() string {
	first, _, _ := strings.Cut(s.text, ".")
	return first
}

// phraseText reads a string, with specific errors for unquoted subjects that YAML misreads.
func phraseText(n source.Node) string {
	switch {
	case n.IsFolded():
		n.Reject(n.Name()+" is empty: a bare > starts a block of text in YAML", `write ">" in quotes, or name the subjects`)
	case n.IsNull():
		n.Reject(n.Name()+" is empty", "give it a value, or remove it")
	case n.IsMap() && len(n.Entries()) == 1 && n.Entries()[0].Value.IsNull() && contract.IsName(n.Entries()[0].Name):
		name := "{" + n.Entries()[0].Name + "}"
		n.Reject(name+" needs quotes here", fmt.Sprintf("write %s: %q", n.Name(), name))
	default:
		return n.Text()
	}
	return ""
}

// readSubject is readPhrase for the places that also take {literal: TEXT}.
func readSubject(n source.Node) (phrase, bool) {
	if !n.Has(contract.LiteralKey) {
		return readPhrase(n)
	}
	s := phrase{at: n, text: n.Map(contract.LiteralKey).Get(contract.LiteralKey).Text(), literal: true}
	s.reach = subject.Pattern(s.text)
	return s, s.text != "" && !malformed(n, subject.Plain(s.text))
}

// orLiteral adds to a hint how to write a subject that really has such a character.
func (s phrase) orLiteral(hint string) string {
	if !slices.Contains([]string{"publish", "request", "subscribe", "serve", "subject", "deny", "service", "stream"}, s.at.Name()) {
		return hint
	}
	return hint + "; if the subject really has it, write {literal: '…'}"
}

func readPhrase(n source.Node) (phrase, bool) {
	s := phrase{at: n, text: phraseText(n)}
	if len(s.text) > maxSubjectBytes {
		tooLong(n)
		return s, false
	}
	if s.text == "" || !s.spelled() {
		return s, false
	}
	tokens := strings.Split(s.text, ".")
	for i, token := range tokens {
		if !strings.ContainsAny(token, "{}") {
			continue
		}
		if placeholder().FindString(token) != token {
			return s, s.fail("has a placeholder that is not a whole token", s.orLiteral("write it between dots, as in orders.{user}.new"))
		}
		if name := strings.Trim(token, "{}"); !slices.Contains(s.params, name) {
			s.params = append(s.params, name)
		}
		tokens[i] = "*"
	}
	var err error
	if s.reach, err = subject.ParseStrict(strings.Join(tokens, ".")); err != nil {
		return s, s.fail("is not a subject", "write tokens joined by single dots; * is one whole token, and > all the rest")
	}
	return s, true
}

// spelled refuses characters that appear in a subject only by mistake.
func (s phrase) spelled() bool {
	key, words := s.at.Name(), strings.Fields(s.text)
	switch {
	case strings.Contains(s.text, ","):
		return s.fail("contains a comma", s.orLiteral(fmt.Sprintf("several are written %s: [a, b]", key)))
	case len(words) == 2 && slices.Contains([]string{"serve", "subscribe", "subject"}, key):
		return s.fail("contains a space", problem.Redact(fmt.Sprintf("write {subject: %s, queue: %s}", words[0], words[1])))
	case strings.ContainsFunc(s.text, unicode.IsSpace):
		return s.fail("contains a space", fmt.Sprintf("join tokens with dots; several are written %s: [a, b]", key))
	case strings.ContainsAny(s.text, "\"'“”‘’"):
		return s.fail("contains a quote", s.orLiteral(`put a plain " at both ends, or at neither`))
	case strings.ContainsFunc(s.text, func(r rune) bool { return !unicode.IsPrint(r) }):
		return s.fail("contains an invisible character", "type it again")
	case strings.HasSuffix(s.text, "/#") || strings.Contains(s.text, "/+") || strings.Contains(s.text, "/{"):
		return s.fail("is an MQTT topic", "write it as a subject: . for /, * for + and > for #")
	}
	return true
}

// fixed refuses placeholders outside a profile.
func (s phrase) fixed() bool {
	return len(s.params) == 0 || s.fail("has a placeholder, which has no value here", "write * in its place")
}

// pinnable refuses a final * in a filter or key that becomes the end of an API subject (docs/broker-facts.md, J1 and J4b).
func (s phrase) pinnable() bool {
	before, star := strings.CutSuffix(s.text, "*")
	return !star || s.fail("ends in *, which the server cannot tell from > here",
		fmt.Sprintf("write %q, or name the last token", before+">"))
}

// ordinary refuses a subject that reaches JetStream, inboxes or the server's own traffic.
func (s phrase) ordinary() bool {
	switch first := s.firstToken(); {
	case first == ">" && s.at.Name() != "subjects":
		return s.fail("reaches every stream, bucket and inbox of the account", "name the subjects, or write admin: true")
	case first == ">" || first == "*":
		return s.fail("begins with a wildcard, which also matches $JS, $KV and inboxes", "begin it with a word")
	}
	return s.unreserved()
}

func (s phrase) unreserved() bool {
	switch first := s.firstToken(); {
	case first == "$JS":
		return s.fail("is the JetStream API", "say what it is for: consume, read, kv, object, inspect or manage; anything else goes below rows:")
	case first == "$KV":
		return s.fail("is an internal subject of a bucket", "write kv: {bucket: NAME, keys: KEYS, do: [read, write]}")
	case first == "$O" || first == "$OBJ":
		return s.fail("is an internal subject of an object store", "write object: {bucket: NAME, do: [read, write]}")
	case strings.HasPrefix(first, subject.Inbox) || first == "_R_" || first == "_GR_":
		return s.fail("is an inbox", "leave it out: every profile gets its own inbox, and serve grants the answers")
	case slices.Contains([]string{"$MQTT", "$JSC", "$NRG", "$GR", "$LDS"}, first):
		return s.fail("is internal to the server", "leave it out: clients need no grant for it")
	}
	return true
}

// accountSystemSubjects are the subjects below $SYS that the server also offers in ordinary accounts.
var accountSystemSubjects = []subject.Pattern{"$SYS.REQ.USER.*", "$SYS.REQ.ACCOUNT.PING.*", "$SYS.REQ.SERVER.PING.CONNZ"}

// subject reads a subject that the profile publishes or subscribes to.
func (pr *policyProfile) subject(n source.Node) (phrase, bool) {
	s, ok := pr.phraseOrLiteral(n)
	if !ok || !s.ordinary() {
		return s, false
	}
	if s.firstToken() == "$SYS" && pr.account != contract.SystemAccount && !subject.CoveredBy(s.reach, accountSystemSubjects) {
		return s, s.fail("exists only in the system account", "move it to a profile with account: system")
	}
	if s.beginsWithPlaceholder() && pr.params[s.params[0]].admits("$_") {
		return s, s.fail("begins with a placeholder that could be $JS or an inbox", "begin it with a word")
	}
	pr.subjects = append(pr.subjects, s)
	return s, true
}

// checkFirstTokens refuses a placeholder as first token if some value of it would reach a subject or key that the policy spells out.
func (pr *policyProfile) checkFirstTokens(c *contract.Contract) {
	for _, s := range pr.subjects {
		if s.beginsWithPlaceholder() {
			pr.checkFirstToken(c, s, pr.policy.grantedIn(pr.account))
		}
	}
	for _, k := range pr.keys {
		pr.checkFirstToken(c, k.filter, k.store.keys)
	}
}

func (pr *policyProfile) checkFirstToken(c *contract.Contract, s phrase, others []phrase) {
	if !s.beginsWithPlaceholder() {
		return
	}
	for _, t := range others {
		if s.overlaps(t.reach) && pr.canBegin(c, s, t.firstToken()) {
			s.fail(fmt.Sprintf("reaches %s (%s) if %s is %s", t.text, lineOf(t.at.Pos(), s.at), s.params[0], t.firstToken()),
				"begin it with a word")
			return
		}
	}
}

// grantedIn lists the subjects that the profiles of an account publish or subscribe to, and that its stores republish on.
func (p *policy) grantedIn(account string) []phrase {
	out := p.republishedIn(account)
	for _, pr := range p.profiles {
		if pr.account == account {
			out = append(out, pr.subjects...)
		}
	}
	return out
}

// canBegin reports whether the phrase's leading placeholder can have the value token. It returns true if there is no leading placeholder.
func (pr *policyProfile) canBegin(c *contract.Contract, s phrase, token string) bool {
	for _, param := range c.Profiles[pr.name].Params {
		if s.firstToken() == "{"+param.Name+"}" {
			return cmp.Or(param.Type.Elem, param.Type).Grammar.Token.MatchString(token)
		}
	}
	return true
}
