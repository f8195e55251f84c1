package clientcalls

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TestGrants compares the compiled grants with the measured ones, without a server.
func TestGrants(t *testing.T) {
	t.Parallel()
	calls, always := loadCalls(t), compiled(t)
	sets := map[string]jwt.Permissions{}
	var all []string
	for _, c := range calls {
		for _, line := range c.lines {
			if _, ok := sets[line]; !ok {
				sets[line], all = compiled(t, line), append(all, line)
			}
		}
	}
	missing := func(c *call, lines []string) []grant {
		return slices.DeleteFunc(c.grants(), func(g grant) bool {
			return !g.needed || g.in(always) || slices.ContainsFunc(lines, func(line string) bool { return g.in(sets[line]) })
		})
	}
	for _, c := range calls {
		if c.leftOut && len(missing(c, all)) == 0 {
			t.Errorf("%s: %q is listed as left out, but the operations cover it", c.Client, c.Name)
		}
		if lacks := missing(c, c.lines); !c.leftOut && len(lacks) > 0 {
			t.Errorf("%s: %q needs %v, which %q does not grant", c.Client, c.Name, lacks, c.lines)
		}
	}
	for _, line := range all {
		for _, g := range unused(calls, line, sets[line]) {
			t.Errorf("%q grants %v, which no call of %s uses", line, g, operation(line))
		}
	}
}

// TestUnrestrictedLines checks that removing a line's restrictions removes no grant.
func TestUnrestrictedLines(t *testing.T) {
	t.Parallel()
	for narrow, wide := range map[string]string{
		"consume: {stream: ORDERS, create: false}":         "consume: ORDERS",
		"consume: {stream: ORDERS, filter: orders.new}":    "consume: ORDERS",
		"read: {stream: ORDERS, filter: orders.new}":       "read: ORDERS",
		"kv: {bucket: settings, keys: alice.>}":            "kv: settings",
		"kv: {bucket: settings, keys: alice.>, do: write}": "kv: {bucket: settings, do: write}",
	} {
		p := compiled(t, wide)
		for _, text := range compiled(t, narrow).Pub.Allow {
			if g := (grant{Entry: must.Get(subject.ParseEntry(text))}); !g.in(p) {
				t.Errorf("%q grants %s, and %q does not", narrow, text, wide)
			}
		}
	}
}

// unused returns the grants of a line that are neither needed nor optional for any call of its operation.
func unused(calls []*call, line string, p jwt.Permissions) (out []string) {
	var used []grant
	for _, c := range calls {
		if slices.ContainsFunc(c.lines, func(l string) bool { return operation(l) == operation(line) }) {
			used = append(used, c.grants()...)
		}
	}
	for i, text := range slices.Concat(p.Pub.Allow, p.Sub.Allow) {
		g := grant{Entry: must.Get(subject.ParseEntry(text)), sub: i >= len(p.Pub.Allow)}
		g.Pattern = asMeasured(g.Pattern)
		if !slices.Contains(added, g.Pattern) && !slices.ContainsFunc(used, g.covers) {
			out = append(out, text)
		}
	}
	return out
}

var longReply = regexp.MustCompile(`^(\$JS\.(?:ACK|FC))\.\*\.\*(\.\w+\.[\w*]+)(?:\.\*)*\.>$`)

// asMeasured rewrites a grant for the consumer name and the reply subjects of the measurement. See TestLongReplySubjects for the others.
func asMeasured(p subject.Pattern) subject.Pattern {
	return subject.Pattern(longReply.ReplaceAllString(strings.Replace(string(p), stream+"."+queue, stream+"."+durable, 1), "$1$2.>"))
}

// added are the grants that a profile gets beside those of its operations. "nats account info" needs all three.
var added = []subject.Pattern{inbox + ".>", "$JS.API.INFO", "$SYS.REQ.USER.INFO"}
