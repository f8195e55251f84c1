package matrix

import (
	"cmp"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// wordExpr is the default grammar of a value. It has no "_" at an end and no "__", so words that are joined by "__" stay distinct.
const wordExpr = `[A-Za-z0-9-]+(_[A-Za-z0-9-]+)*`

const (
	wordRule     = "letters, digits, '-' and single '_' inside"
	maxWordBytes = 64
)

var policyWord = lazy.Regexp("^" + wordExpr + "$")

// The kinds of a parameter; any other text is a regular expression for one token.
const (
	paramToken  = "token"
	paramDotted = "dotted"
	paramList   = "list"
)

var paramKinds = []string{paramToken, paramDotted, paramList}

type policyParam struct {
	at   source.Node
	kind string
}

func (p *policyParam) oneToken() bool { return p.kind != paramDotted && p.kind != paramList }

// admits reports whether the parameter's custom expression can match any of chars.
func (p *policyParam) admits(chars string) bool {
	re, err := syntax.Parse(p.kind, syntax.Perl)
	if err != nil || slices.Contains(paramKinds, p.kind) {
		return false // the loader reports a broken expression
	}
	prog, err := syntax.Compile(re.Simplify())
	return err != nil || slices.ContainsFunc(prog.Inst, func(i syntax.Inst) bool { return strings.ContainsFunc(chars, i.MatchRune) })
}

// longForm returns the parameter's type for the profile's declaration.
func (p *policyParam) longForm() source.Node {
	word := source.Object{"token": wordExpr, "max": maxWordBytes, "hint": "use " + wordRule +
		"; mint encodes an id, such as an e-mail address, with --set-id"}
	switch p.kind {
	case paramToken:
		return p.at.Build(word)
	case paramList:
		return p.at.Build(source.Object{"list": word})
	case paramDotted:
		return p.at.Build(source.Object{"dotted": wordExpr, "max": maxWordBytes, "hint": "use dots between words of " + wordRule})
	}
	return p.at.Build(source.Object{"token": p.kind, "max": maxWordBytes})
}

func (pr *policyProfile) readParams() {
	for _, f := range namedEntries(pr.m.Get("params")) {
		kind := f.Value.Text()
		if contract.IsName(kind) && !slices.Contains(paramKinds, kind) {
			f.Value.Reject(fmt.Sprintf("parameter %s must be token, dotted, list or a regular expression, not %q", f.Name, kind),
				source.Suggest(kind, paramKinds))
		}
		pr.param(f.Value, f.Name).kind = kind
	}
}

// param returns the named parameter, and declares it on first use.
func (pr *policyProfile) param(at source.Node, name string) *policyParam {
	if pr.params[name] == nil {
		pr.params[name] = &policyParam{at: at, kind: paramToken}
		if name == spaceName || name == "profile" || strings.HasSuffix(name, itemSuffix) {
			at.Reject(fmt.Sprintf("the name {%s} is reserved", name), "choose another name")
		}
	}
	return pr.params[name]
}

// shellVariable matches a token that looks like a variable of a shell. The server's own subjects begin with such a token.
var shellVariable = lazy.Regexp(`\.\$([A-Za-z]\w*)(?:\.|$)`)

// phrase reads a subject, filter or key, and declares its placeholders as parameters.
func (pr *policyProfile) phrase(n source.Node) (phrase, bool) {
	s, ok := readPhrase(n)
	if !ok {
		return s, false
	}
	for _, name := range s.params {
		pr.param(n, name)
	}
	if m := shellVariable().FindStringSubmatch(s.text); m != nil && !slices.Contains([]string{"KV", "O", "JS", "SYS", "G"}, m[1]) {
		pr.warn(s, "%q has no placeholder: $"+m[1]+" is taken literally", "for a value that differs between users, write {"+strings.ToLower(m[1])+"}")
	}
	for i, token := range strings.Split(s.text, ".") {
		if token[0] == '{' && pr.params[strings.Trim(token, "{}")].kind == paramDotted {
			s.reach = subject.Pattern(strings.Join(append(s.reach.Tokens()[:i:i], ">"), "."))
			break
		}
	}
	return s, true
}

// phraseOrLiteral reads a subject, which may be literal.
func (pr *policyProfile) phraseOrLiteral(n source.Node) (phrase, bool) {
	if n.Has(contract.LiteralKey) {
		return readSubject(n)
	}
	return pr.phrase(n)
}

// checkLiterals refuses a literal subject that spells a placeholder of the profile. The audit could not tell the two apart.
func (pr *policyProfile) checkLiterals() {
	for _, s := range slices.Concat(pr.subjects, pr.denies) {
		for _, text := range placeholder().FindAllString(s.text, -1) {
			if s.literal && pr.params[strings.Trim(text, "{}")] != nil {
				s.fail("is literal, but contains the placeholder "+text, "write it without literal, or rename the parameter")
			}
		}
	}
}

// itemSuffix is appended to a list's name to name one element.
const itemSuffix = "-item"

// iterate rewrites each list placeholder in the row to name one element, and returns the row's "each".
func (pr *policyProfile) iterate(row source.Object) []string {
	var each []string
	for key, value := range row {
		switch value := value.(type) {
		case source.Object:
			each = append(each, pr.iterate(value)...)
		case string:
			row[key] = placeholder().ReplaceAllStringFunc(value, func(text string) string {
				name := strings.Trim(text, "{}")
				if p := pr.params[name]; p == nil || p.kind != paramList {
					return text
				}
				each = append(each, name+" as "+name+itemSuffix)
				return "{" + name + itemSuffix + "}"
			})
		}
	}
	slices.Sort(each)
	return slices.Compact(each)
}

// needOwnInbox refuses a line whose replies differ from user to user, if all users of the profile share one private inbox.
func (pr *policyProfile) needOwnInbox(s phrase) {
	private := cmp.Or(textOf(pr.inbox()), inboxPrivate) == inboxPrivate
	if private && len(s.params) > 0 && !slices.ContainsFunc(sorted.Values(pr.params), (*policyParam).oneToken) {
		s.fail("differs between users, but they all have the same inbox", "add user: token to params, which gives each an inbox")
	}
}
