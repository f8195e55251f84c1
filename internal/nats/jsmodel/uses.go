package jsmodel

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Use is a request that a grant admits. A name is "*" if the grant admits any, and "" if the request has none.
type Use struct {
	*Request
	Domain           string // "" for the account's own API and for a short form
	Stream, Consumer string
	Filter           subject.Pattern // ">" if the request has none. A final "*" also admits ">", because the server matches text.
}

// Query selects uses.
type Query struct {
	Effects Effect
	Stream  string   // a name, or "*" for any; "" also selects the requests that name no stream
	Domains []string // the JetStream domains that are known to exist
}

// Uses returns the requests that a publish grant admits and no deny blocks, in the order of [Requests]. It looks below the [Root] of
// the grant; see [InAnyDomain] for what a wildcard reaches beyond that.
func Uses(may *subject.Permissions, g subject.Grant, q Query) []Use {
	if !inJetStream(g) {
		return nil
	}
	return q.uses(may, g, Root(g.Pattern))
}

// InAnyDomain reports whether a grant that names no domain admits a request to the API of one. A deny below $JS.API does not stop that,
// but only a server in another domain would answer.
func InAnyDomain(may *subject.Permissions, g subject.Grant, q Query) bool {
	if !inJetStream(g) || !subject.OfDomain(g.Pattern) || Root(g.Pattern) != subject.API {
		return false
	}
	return slices.ContainsFunc(q.uses(may, g, subject.DomainAPI), func(u Use) bool { return u.API != "" })
}

// inJetStream reports whether a grant may publish below $JS.
func inJetStream(g subject.Grant) bool {
	p := string(g.Pattern)
	return g.Dir == subject.Pub && (strings.HasPrefix(p, "$JS.") || strings.HasPrefix(p, "*.") || p == ">")
}

func (q Query) uses(may *subject.Permissions, g subject.Grant, root string) (uses []Use) {
	whole := string(g.Pattern)
	tail, inAPI := after(whole, root)
	wholeStart := literalStart(whole)
	tailStart := literalStart(tail)
	for _, r := range Requests {
		if !r.Does(q.Effects) || r.API != "" && !inAPI {
			continue
		}
		pattern := whole
		start := wholeStart
		if r.API != "" {
			pattern = tail
			start = tailStart
		}
		if !agree(start, r.start) {
			continue
		}
		u := r.match(pattern)
		if u.Request == nil || !q.selects(u) || r.API == "" && !q.plausible(u, g.Pattern) {
			continue
		}
		if r.API != "" {
			u.Domain = domainOf(root)
		}
		if u.Stream == "*" {
			u.Stream = cmp.Or(q.Stream, "*")
		}
		if !denied(may, g, u, root) {
			uses = append(uses, u)
		}
	}
	return uses
}

func (q Query) selects(u Use) bool {
	return q.Stream == "" || u.Stream == q.Stream || u.Stream == "*" || q.Stream == "*" && u.Stream != ""
}

func denied(may *subject.Permissions, g subject.Grant, u Use, root string) bool {
	denies := may.Denied(g)
	if len(denies) == 0 {
		return false
	}
	admitted, _ := subject.Intersect(g.Pattern, u.Below(root, u.Stream))
	return subject.CoveredBy(admitted, slices.DeleteFunc(denies, func(deny subject.Pattern) bool { return !subject.Overlaps(deny, admitted) }))
}

// match returns the names that a pattern gives to the form, or the zero Use if they share no subject.
func (r *Request) match(pattern string) Use {
	u := Use{Request: r, Filter: ">"}
	for _, want := range r.tokens {
		if pattern == "" {
			return Use{}
		}
		token, rest := first(pattern)
		switch want {
		case filterName:
			u.Filter = subject.Pattern(strings.TrimSuffix(pattern, "."))
			return u
		case ">":
			return u
		case streamName:
			u.Stream = token
		case consumerName:
			u.Consumer = token
		case domainName:
			u.Domain = token
		default:
			if !meet(token, want) {
				return Use{}
			}
		}
		pattern = rest
	}
	if pattern != "" && pattern != opened {
		return Use{}
	}
	return u
}

// hashLength is the length of an account's hash in a long form.
const hashLength = 8

// plausible reports whether a use of an acknowledgement or of flow control could reach a consumer. A grant that is written for one form
// often overlaps the other too: $JS.ACK.ORDERS.> would reach every stream of a domain called ORDERS.
func (q Query) plausible(u Use, p subject.Pattern) bool {
	rest, _ := after(string(p), u.start)
	domain, rest := first(rest)
	hash, rest := first(rest)
	third, rest := first(rest)
	fourth, _ := first(rest)
	// Where the long form has the names of the stream and the consumer, the short one has numbers.
	writtenLong := domain == subject.NoDomain || fourth != "" && strings.Trim(third+fourth, "0123456789*") != ""
	meant := strings.HasPrefix(string(p), u.start)
	switch {
	case u.Domain == "":
		return !writtenLong || domain == "*" || domain == q.Stream
	case meant && (writtenLong || p.NumTokens() > len(u.tokens)-2): // or it is too long for the short form
		return true
	}
	exists := domain == "*" || domain == subject.NoDomain || slices.Contains(q.Domains, domain)
	return exists && (hash == "*" || len(hash) == hashLength)
}

// Root returns the prefix of the API of the domain that a pattern names, or else that of the account's own API.
func Root(p subject.Pattern) string {
	rest, ok := after(string(p), "$JS.")
	if !ok || strings.HasPrefix(rest, "API.") {
		return subject.API
	}
	domain, rest := first(rest)
	_, inAPI := after(rest, "API.")
	named := strings.HasPrefix(rest, "API.") || domain != "*" && p[0] == '$'
	if !inAPI || !named || subject.IsSubtree(domain) {
		return subject.API
	}
	return "$JS." + domain + ".API."
}

func domainOf(root string) string {
	return strings.TrimSuffix(root[len("$JS."):len(root)-len("API.")], ".")
}

// Named returns the shortest request whose fixed tokens a pattern spells out, however many tokens follow them, or nil. names are those
// that follow.
func Named(p subject.Pattern) (r *Request, names string) {
	tail, _ := after(string(p), Root(p))
	end := 0
	for token := range strings.SplitSeq(tail, ".") {
		end += len(token)
		if forms := byAPI[tail[:end]]; forms != nil {
			return forms[0], strings.TrimPrefix(tail[end:], ".")
		}
		end++
	}
	return nil, ""
}

// opened stands for what a final ">" matches after its first token: any number of tokens, or none.
const opened = ">."

// first cuts off the first token of a pattern. A final ">" gives "*" as often as it is asked.
func first(pattern string) (token, rest string) {
	if pattern == ">" || pattern == opened {
		return "*", opened
	}
	token, rest, _ = strings.Cut(pattern, ".")
	return token, rest
}

// after returns what a pattern matches after a prefix that ends in a dot, and whether there is any such subject.
func after(pattern, prefix string) (rest string, ok bool) {
	if rest, ok := strings.CutPrefix(pattern, prefix); ok {
		return rest, true
	}
	for prefix != "" {
		var token, want string
		token, pattern = first(pattern)
		want, prefix = first(prefix)
		if pattern == "" || !meet(token, want) {
			return "", false
		}
	}
	return strings.TrimSuffix(pattern, "."), true
}

func meet(a, b string) bool { return a == b || a == "*" || b == "*" }

func literalStart(pattern string) string {
	start, _, _ := strings.Cut(pattern, "*")
	return strings.TrimSuffix(start, ">")
}

// agree is the fast path: most grants differ from a form in their first bytes.
func agree(a, b string) bool {
	n := min(len(a), len(b))
	return a[:n] == b[:n]
}
