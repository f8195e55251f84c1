package natsconf

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

var (
	placed       = lazy.Regexp(`(?s)^:(\d+):-?\d+: (.*)`)
	quoted       = lazy.Regexp(`"(?:[^"\\]|\\.)*"|\B'[^']*'`)
	unknownField = lazy.Regexp(`(?i)unknown field`)
	badSubject   = lazy.Regexp(`^(subject|queue) .* is not a valid`)
	// These match server errors. A blockReason error points at a random key of its block. The other two kinds have no useful position.
	blockReason = lazy.Regexp(`^(User entry requires|Not a valid public nkey for a user|Nkey users do not|Authorization callouts req` +
		`|duplicate remote|Remote leafnode can not have both|Detected )`)
	lateReason   = lazy.Regexp(`account not defined for|^Error (adding|setting) (stream|service|latency)|import forms a cycle`)
	globalReason = lazy.Regexp(`^Duplicate (user|nkey|'store_dir')|^Can ?not have a|^runtime error`)
	goTypes      = strings.NewReplacer("map[string]interface {}", "a block", "[]interface {}", "a list", "int64", "a number",
		"float64", "a fraction", "time.Time", "a date", "string", "a string", "bool", "true or false")
)

// rewrites remove the parts of a server error that may be secret or that depend on map order.
var rewrites = []struct {
	from func() *regexp.Regexp
	to   string
}{
	{lazy.Regexp(`(?s),? (but )?got .*|:? ?(map\[|&\{|\[0x|\[?%!).*`), ""},
	{lazy.Regexp(`(?s)(not a valid seed|error parsing \w+ url|invalid proxy URL|duplicate remote|for remote).*`), "$1"},
	{lazy.Regexp(`^(Can not have a (single user/pass|token)) and .*`), "$1 and a users array"},
	{lazy.Regexp(`(?s)^Detected .*but already saw a.*`), "Detected both a stream and a service"},
	{lazy.Regexp(`(?s).*import forms a cycle.*`), "accounts: an import forms a cycle"},
}

// topics maps words in a server error without a position to the top-level key that the error is about. The first match wins.
var topics = [][2]string{{"no_auth_user", "no_auth_user"}, {"mqtt", "mqtt"}, {"leaf ", "leafnodes"}, {"websocket", "websocket"},
	{"cookie", "websocket"}, {"gateway", "gateway"}, {"cluster", "cluster"}, {"leaf", "leafnodes"}, {"sentinel", "default_sentinel"},
	{"resolver", "resolver"}, {"on the system", "accounts"}, {"system", "system_account"}, {"system", "system"}, {"operator", "operator"},
	{"max_payload", "max_payload"}, {"max_pending", "max_pending"}, {"lame duck", "lame_duck_grace_period"}, {"https", "https_port"},
	{"https", "https"}, {"store_dir", "store_dir"}, {"jetstream", "jetstream"}, {"domain", "jetstream"},
	{"not have a", "authorization"}, {"callout", "authorization"}, {"account", "accounts"}}

// refusal converts a server error to a Refusal, with its position and final wording. w wrote the text that the server read.
func (c *Config) refusal(said string, w *writer, index map[string][]*Node) Refusal {
	var r Refusal
	if m := placed().FindStringSubmatch(said); m != nil {
		line, _ := strconv.Atoi(m[1])
		r.Node, said = w.lines[min(line, len(w.lines))-1], m[2]
	}
	r.Reason = said
	if _, types, ok := strings.Cut(said, "interface conversion: interface {} is "); ok && r.Node != nil {
		r.Reason = cmp.Or(r.Key, "an entry of "+r.Name) + " is " + goTypes.Replace(types)
		if r.vague = r.IsBlock() && (r.Name == "jetstream" || !strings.HasPrefix(types, "map")); r.vague {
			r.Reason = "a value in " + cmp.Or(r.Key, r.Name) + " has the wrong type"
		}
	}
	for _, rw := range rewrites {
		r.Reason = rw.from().ReplaceAllString(r.Reason, rw.to)
	}
	switch {
	case badSubject().MatchString(said):
		entry := findQuoted(said, index, func(n *Node) bool { return w.written[n] && isEntry(n) })
		r.Node, r.relation = cmp.Or(entry, r.Node, c.Root), entry == nil
		delete(w.written, entry) // lets a repeat of this error find the next such entry
	case strings.HasSuffix(said, "import forms a cycle"):
		r.Node, r.relation = c.locate(r.Reason, index), true
	case r.Node == nil || lateReason().MatchString(said) || globalReason().MatchString(said):
		r.Node, r.relation = c.locate(said, index), true
	case blockReason().MatchString(said):
		if r.relation = true; !r.Parent.List && r.Name != "auth_callout" {
			r.Node = r.Parent
		}
	}
	r.Reason = c.Hide(quoted().ReplaceAllStringFunc(r.Reason, func(q string) string { // unquote first: Hide would miss an escaped secret
		if text, err := strconv.Unquote(q); err == nil && q[0] == '"' {
			return strconv.Quote(c.Hide(text))
		}
		return q
	}))
	return r
}

// isEntry reports whether n is an entry of a permission list that the server reads as one subject.
func isEntry(n *Node) bool {
	for p := n; p != nil; p = p.Parent {
		switch p.Name {
		case "publish", "deny_imports", "deny_exports":
			return true
		case "subscribe": // may name a queue
			return len(strings.Fields(n.Text())) != 2
		}
	}
	return false
}

// locate finds the value that a server error is about: a value that it quotes, or else the top-level key that it mentions.
func (c *Config) locate(said string, index map[string][]*Node) *Node {
	words, topic := strings.ToLower(quoted().ReplaceAllString(said, "")), c.Root
	for _, t := range topics {
		if n := c.Root.Get(t[1]); n != nil && strings.Contains(words, t[0]) {
			topic = n
			break
		}
	}
	return cmp.Or(findQuoted(said, index, func(n *Node) bool {
		for ; n != nil; n = n.Parent {
			if n.Name == "exports" && strings.Contains(words, "import") || n.Name == "users" && lateReason().MatchString(said) {
				return false
			}
			if n == topic {
				return true
			}
		}
		return false
	}), topic)
}

// findQuoted returns the first node that accept approves and whose value a server error quotes. If the error contains ", got ", only quotes
// after that count.
func findQuoted(said string, index map[string][]*Node, accept func(*Node) bool) *Node {
	for _, q := range quoted().FindAllString(said[max(0, strings.Index(said, ", got ")):], -1) {
		text, err := strconv.Unquote(q)
		if err != nil {
			text = q[1 : len(q)-1]
		}
		if i := slices.IndexFunc(index[text], accept); i >= 0 {
			return index[text][i]
		}
	}
	return nil
}

// index maps each value to its nodes. Accounts and store_dir are indexed by key instead.
func (c *Config) index() map[string][]*Node {
	out := map[string][]*Node{}
	for n := range c.Root.All() {
		if n.Name == "accounts/" || n.Name == "store_dir" {
			out[n.Key] = append(out[n.Key], n)
		} else if text := fmt.Sprint(n.Value); n.Value != nil {
			out[text] = append(out[text], n)
		}
	}
	return out
}
